//go:build cuda && linux

package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

// The options of all emulated GPUs here. Fewer lanes than that serve a share of the work.
const emulated = ",batch=32,precision=f32-simt"

// threeGPUs returns what breaks GPU 1 for good. The emulation then takes all GPUs from the process that has used it.
func threeGPUs(t *testing.T) (breakOne func()) {
	emulate(t)
	broken := filepath.Join(t.TempDir(), "broken")
	t.Setenv("DPLODA_EMULATION_GPUS", "3")
	t.Setenv("DPLODA_EMULATION_BROKEN", broken)
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	return func() { check(t, os.WriteFile(broken, nil, 0o600)) }
}

func sameFiles(t *testing.T, got, want string, names ...string) {
	t.Helper()
	for _, name := range names {
		if !bytes.Equal(read(t, got, name), read(t, want, name)) {
			t.Errorf("%s has other bytes than of one GPU", filepath.Join(got, name))
		}
	}
}

// survives lets a command begin on all GPUs, breaks one at a moment, and expects the command to end well on the others.
func survives(t *testing.T, moment func() bool, args ...string) {
	t.Helper()
	breakOne := threeGPUs(t)
	p := start(t, append(args, "--device", "cuda"+emulated)...)
	p.until(moment)
	breakOne()
	if code, said := p.wait(), p.stderr.String(); code != 0 || !strings.Contains(said, "resumes on the GPUs that still work") || !strings.Contains(said, "GPU 1 is left out") {
		t.Fatalf("%s: exit code %d\n%s", args[0], code, said)
	}
}

// TestSeveralGPUsGiveTheBytesOfOne in every command, and through the failure of one.
func TestSeveralGPUsGiveTheBytesOfOne(t *testing.T) {
	threeGPUs(t)
	config, folder := stripesConfig(t, 5, 24), t.TempDir()
	in := func(names ...string) string { return filepath.Join(append([]string{folder}, names...)...) }
	t.Setenv("DPLODA_WORKERS_THREADS", "1") // one stream of a GPU, which so has more lanes than those of several
	succeed(t, "run", config, "--out", in("one"), "--test-seed", "1", "--device", "cuda:2"+emulated)
	one := in("one", "share")

	t.Run("run", func(t *testing.T) {
		survives(t, func() bool { return exists(in("all", "metrics.jsonl")) }, "run", config, "--out", in("all"), "--test-seed", "1")
		sameFiles(t, in("all", "share"), one, "mixture.safetensors", "guide.safetensors", "adapter.safetensors", "samples.npz")
	})
	t.Run("sample", func(t *testing.T) {
		survives(t, func() bool { return exists(in("drawn", "sample.json")) }, "sample", "--own", "--run", in("one"), "--out", in("drawn"), "--threads", "1")
		sameFiles(t, in("drawn"), one, "samples.npz")
	})
	t.Run("retrain", func(t *testing.T) {
		for _, gpus := range []string{"2", "0,1"} {
			succeed(t, "retrain", "--run", in("one"), "--out", in("retrained"+gpus), "--device", "cuda:"+gpus+emulated)
		}
		sameFiles(t, in("retrained0,1"), in("retrained2"), "retrained.safetensors")
	})
}

func shortenPretraining(t *testing.T) {
	t.Setenv("DPLODA_TRAIN_IMAGES", "24")
	t.Setenv("DPLODA_TRAIN_BATCH", "12")
	t.Setenv("DPLODA_TRAIN_WARMUP", "1")
	t.Setenv("DPLODA_GRIDS", "0")
}

func TestSeveralGPUsPretrainTheBaseOfOne(t *testing.T) {
	threeGPUs(t)
	shortenPretraining(t)
	pretrain := func(gpus string, more ...string) string {
		out := filepath.Join(t.TempDir(), "base")
		succeed(t, append([]string{"pretrain", "testdata/pretrain-tiny.yaml", "--out", out, "--device", gpus + ",batch=4,precision=f32-simt"}, more...)...)
		return out
	}
	one := pretrain("cuda:0")
	for _, more := range [][]string{nil, {"--workers", "2", "--worker-processes"}} {
		sameFiles(t, pretrain("cuda", more...), one, "diffusion_pytorch_model.safetensors")
	}
	t.Setenv("DPLODA_EMULATION_EXCLUSIVE", filepath.Join(t.TempDir(), "owners"))
	sameFiles(t, pretrain("cuda:0", "--workers", "1", "--worker-processes"), one, "diffusion_pytorch_model.safetensors")
}

// TestAMachineServesWithItsOtherGPUs: its one worker has all, and coordinator and job outlive the failure of one.
func TestAMachineServesWithItsOtherGPUs(t *testing.T) {
	breakOne := threeGPUs(t)
	shortenPretraining(t)
	dir, address := filepath.Join(t.TempDir(), "machine"), ownLoopback(7600)
	machine := start(t, "cluster", "start", address, "--dir", dir, "--device", "cuda,batch=4,precision=f32-simt")
	serves := func(gpus string) func() bool {
		joined := regexp.MustCompile("part of the cluster.*GPUs " + gpus + ", Emulated")
		return func() bool { return joined.MatchString(machine.stderr.String()) }
	}
	if !machine.until(serves("0,1,2")) {
		t.Fatal(machine.stderr.String())
	}
	breakOne()
	succeed(t, "submit", "--pretrain", "testdata/pretrain-tiny.yaml", "--wait", "--out", filepath.Join(t.TempDir(), "base"),
		"--cluster", address, "--identity", filepath.Join(dir, "operator"))
	if code := machine.strike(syscall.SIGTERM); code != 0 || !serves("0,2")() {
		t.Errorf("exit code %d\n%s", code, machine.stderr.String())
	}
}

// TestSeveralGPUsOfMachinesThatJoin: two machines with two GPUs each make the bytes of one GPU.
func TestSeveralGPUsOfMachinesThatJoin(t *testing.T) {
	threeGPUs(t)
	t.Setenv("DPLODA_EMULATION_GPUS", "4")
	const options = ",batch=8,precision=f32-simt"
	config, _ := familyRun(t, "ADM")
	folder, address := t.TempDir(), ownLoopback(7610)
	in := func(names ...string) string { return filepath.Join(append([]string{folder}, names...)...) }
	first := start(t, "cluster", "start", address, "--dir", in("first"), "--name", "first", "--no-worker")
	if !first.until(func() bool { return strings.Contains(first.stdout.String(), "offline") }) {
		t.Fatal(first.stderr.String())
	}
	invitations := regexp.MustCompile(`DPLODA_TOKEN=(\S+)`).FindAllStringSubmatch(succeed(t, "cluster", "invite", "--dir", in("first")), -1)
	t.Setenv("DPLODA_TOKEN", invitations[len(invitations)-1][1]) // the workers'
	for i, gpus := range []string{"0,1", "2,3"} {
		name := fmt.Sprint("worker", i)
		machine := start(t, "cluster", "join", address, "--dir", in(name), "--name", name, "--address", ownLoopback(7620+10*i), "--device", "cuda:"+gpus+options)
		joined := regexp.MustCompile("part of the cluster.*GPUs " + gpus + ", Emulated")
		if !machine.until(func() bool { return joined.MatchString(machine.stderr.String()) }) {
			t.Fatal(machine.stderr.String())
		}
	}
	succeed(t, "submit", config, "--wait", "--test-seed", "1", "--out", in("all"), "--cluster", address, "--identity", in("first", "operator"))
	succeed(t, "run", config, "--out", in("one"), "--test-seed", "1", "--device", "cuda:0"+options)
	sameFiles(t, in("all", "share"), in("one", "share"), "mixture.safetensors", "adapter.safetensors", "samples.npz")
}
