package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fastest lets PyTorch's ways of a work have given rates and runs the chosen step.
const fastest = `
import torch, torch_gpu as gpu, torch_peer as peer

def gradients(model, batch):
    batch.loss(model)
    done.append(batch.examples)
    return {"w": torch.ones(batch.examples, 1)}

def fastest(work, *rates):
    rates = iter(rates)
    gpu.rate = lambda *_: next(rates, 1)
    config = dict(in_channels=1, sample_size=2, num_class_embeds=3)
    step, images, _ = gpu.fastest(dict(work=work, config=config, images=128, copies=1, rank=1, evaluations=1, trial_seconds=600))
    done.clear()
    step()
    return images

done = []
peer.adapted = lambda *_: None
peer.GRADIENTS = dict.fromkeys(peer.GRADIENTS, gradients)
gpu.eager = peer.predict = lambda model, x, *_: x
torch.compile = lambda f: lambda *args: done.append("compiled") or f(*args)
`

// TestTheFastestWayIsMeasured: the step that is measured is the one that was tried,
// whatever was tried after it.
func TestTheFastestWayIsMeasured(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch to run this test")
	}
	cmd := exec.Command(python, "-c", fastest+`
images = fastest("finetune", 2)
assert sum(done) == images, f"a step of {images} examples computes {done}"
fastest("sample", 2, 1)
assert not done, "what was tried after the fastest way was compiled, and so it is, too"
fastest("sample", 1, 2)
assert done == ["compiled"], "the fastest way was compiled and is not"
fastest("finetune", 2)
assert "compiled" not in done, "fine-tuning is compiled because sampling was"
`)
	cmd.Env = append(os.Environ(), "PYTHONDONTWRITEBYTECODE=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestWithoutTorch: what was not compared has not passed.
func TestWithoutTorch(t *testing.T) {
	o := &options{small: true, python: filepath.Join(t.TempDir(), "none")}
	s := &testbed{options: o}
	for _, c := range torchChecks(o) {
		if r := c.do(s); !r.NotRun || r.Error != "" {
			t.Errorf("%+v", r)
		}
	}
}

// TestPythonDies: what ends PyTorch's process fails one check, and the next begins anew.
func TestPythonDies(t *testing.T) {
	python := filepath.Join(t.TempDir(), "python")
	if err := os.WriteFile(python, []byte(`#!/bin/sh
echo '{"torch":"2"}'
read task
echo too little memory >&2
`), 0o755); err != nil {
		t.Fatal(err)
	}
	o := &options{small: true, python: python}
	s := &testbed{options: o, made: map[string]*trained{}}
	for _, c := range torchChecks(o)[:2] {
		if _, _, err := c.run(s); err == nil || !strings.HasSuffix(err.Error(), "too little memory") {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}
