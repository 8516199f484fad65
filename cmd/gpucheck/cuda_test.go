//go:build cuda && linux

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/cuda/emulation"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
)

// build makes the binary that goes to a GPU machine.
func build(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "gpucheck")
	cmd := exec.Command("go", "build", "-tags", "cuda", "-trimpath", "-ldflags=-s", "-o", path, ".")
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return path
}

// TestOnTheEmulation runs all stages that need no other program as a person would, on a small scale.
func TestOnTheEmulation(t *testing.T) {
	program := build(t)
	if info, err := os.Stat(program); err != nil || info.Size() > 50<<20 {
		t.Errorf("the binary is too large to carry: %v, %v", info.Size(), err)
	}
	t.Run("H100", func(t *testing.T) { checkEmulated(t, program, "90", "cuda-sm90a-bf16-v3-2") })
	t.Run("T4", func(t *testing.T) { checkEmulated(t, program, "75", "cuda-sm75-f32-simt-v3-2") })
}

func checkEmulated(t *testing.T, program, capability, kind string) {
	t.Setenv("DPLODA_EMULATION_CAPABILITY", capability)
	driver := emulation.Library(t)
	record := filepath.Join(t.TempDir(), "record.json")
	out, err := exec.Command(program, "--driver", driver, "--small", "--seconds", "0.01", "--skip", "torch", "--json", record).CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Error(err)
	}
	content, err := os.ReadFile(record)
	if err != nil {
		t.Fatal(err)
	}
	var d document
	if err := json.Unmarshal(content, &d); err != nil {
		t.Fatal(err)
	}
	if !d.Passed || len(d.Stages) != len(stages)-1 {
		t.Errorf("the record has %d stages, passed: %v", len(d.Stages), d.Passed)
	}
	if !strings.Contains(string(content), `"device": "`+kind+`"`) {
		t.Error("the record does not say what device was measured")
	}
	for _, s := range d.Stages {
		if capability == "75" { // it has one precision
			s.NotRun = slices.DeleteFunc(s.NotRun, func(name string) bool { return strings.HasPrefix(name, "bf16 ") || strings.HasPrefix(name, "f32 ") })
		}
		if len(s.Checks) == 0 || s.Failed > 0 || len(s.NotRun) > 0 {
			t.Errorf("stage %s: %d checks, %d failed, %d not run", s.Name, len(s.Checks), s.Failed, len(s.NotRun))
		}
	}
}

// TestWrongWarpgroupsAreTold: a GPU whose products by warpgroups compute nothing is
// reported.
func TestWrongWarpgroupsAreTold(t *testing.T) {
	o := &options{driver: emulation.Library(t), precision: cuda.BFloat16}
	s, err := newTestbed(o)
	if err != nil {
		t.Fatal(err)
	}
	faulty, groups := *s.table, driver.Function{}
	faulty.Function = func(m driver.Module, name string) (driver.Function, error) {
		f, err := s.table.Function(m, name)
		if strings.HasPrefix(name, "product_warpgroups") {
			groups = f
		}
		return f, err
	}
	faulty.Launch = func(stream driver.Stream, l driver.Launch) error {
		if l.Function == groups {
			return nil
		}
		return s.table.Launch(stream, l)
	}
	planted := *s
	planted.table = &faulty
	_, text, err := findChecks(o)[1].run(&planted)
	if err == nil || !strings.Contains(err.Error(), "warpgroups") {
		t.Errorf("%s: %v", text, err)
	}
}

// TestThePublishedNetworkFits at 64 pixels, with the default micro-batch and a worker's streams.
func TestThePublishedNetworkFits(t *testing.T) {
	n := cifar()
	n.image.H, n.image.W = 64, 64
	n = n.sized()
	loda := adapter.Spec{Kind: adapter.LoDA, Rank: n.rank, Alpha: 1, Nonlinearity: adapter.SiLU, Targets: []string{adapter.TargetConv}, Classes: classes}
	for _, c := range []struct {
		gpu       string
		gib       int64
		precision cuda.Precision
		list      func() (*device.OpList, error)
	}{
		{"fine-tuning on a T4", 14, cuda.SIMT, func() (*device.OpList, error) { return task.TrainList(n.config, loda, device.PerExample) }},
		{"pre-training on an A100", 39, cuda.BFloat16, func() (*device.OpList, error) { return task.PretrainList(n.config) }},
	} {
		t.Setenv("DPLODA_EMULATION_MEMORY", fmt.Sprint(c.gib<<30))
		s, err := newTestbed(&options{driver: emulation.Library(t)})
		if err != nil {
			t.Fatal(err)
		}
		dev, err := s.device(c.precision, 256)
		if err != nil {
			t.Fatal(err)
		}
		list, err := c.list()
		if err != nil {
			t.Fatal(err)
		}
		exe, err := dev.Compile(list)
		if err != nil {
			t.Fatal(err)
		}
		m := exe.Memory()
		need := m.Weights + streams*(m.ArenaPerStream+m.GradientPerStream)
		t.Logf("%s takes %.1f GiB", c.gpu, gib(need))
		if need > c.gib<<30 {
			t.Errorf("%s: that is more than its %d", c.gpu, c.gib)
		}
	}
}
