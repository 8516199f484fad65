package choice

import (
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

func parse(t *testing.T, text string) Choice {
	t.Helper()
	c, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestWhatAChoiceAllows of a processor with all instructions. A stored type in bfloat16 goes on in float32.
func TestWhatAChoiceAllows(t *testing.T) {
	offered := []string{"cpu-f32-4", "cpu-i16-1"}
	for text, want := range map[string]string{
		"auto": "cpu-i16-1 cpu-f32-4", "cpu": "cpu-f32-4", "cpu-f32-2": "cpu-f32-4", "cpu-bf16-1": "cpu-f32-4", "cpu-bf16-amx-5e1f09c2-2": "cpu-f32-4",
		"cpu-i16": "cpu-i16-1", "cpu-f32-5": "", "cuda": "",
	} {
		if got := strings.Join(parse(t, text).allowed(offered), " "); got != want {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}

// TestInt16IsAskedFor by new work and by workers; work that began on it goes on unasked.
func TestInt16IsAskedFor(t *testing.T) {
	const kind = "cpu-i16-1"
	if !slices.Contains(cpu.Kinds(), kind) {
		t.Skip("this processor has no int16 kind")
	}
	auto, err := Choice{}.processor(cpu.Kinds())
	if err != nil || auto.Kind() != cpu.New().Kind() || auto.For(kind).Kind() != kind {
		t.Errorf("auto is %v, %v", auto, err)
	}
	if d, err := parse(t, "cpu-i16").Open(); err != nil || d.Kind() != kind {
		t.Errorf("cpu-i16 is %v, %v", d, err)
	}
}

type notes []string

func (n *notes) Note(text string) { *n = append(*n, text) }

// TestWorkKeepsItsKind unless the person has chosen another one, also beside a GPU.
func TestWorkKeepsItsKind(t *testing.T) {
	const old, gpuKind = "cpu-f32-2", "cuda-sm90-bf16-v3-26"
	newest := cpu.New().Kind()
	gpu := fakeGPUs(1, func(Choice, int) (device.Device, error) { return renamed{cpu.New(), gpuKind}, nil })
	defer Use(Process())
	for _, c := range []struct {
		text, began, want string
		told              bool
	}{
		{"cpu", old, newest, false}, {"cpu", "", newest, false}, {"cpu", gpuKind, newest, false}, {"cpu", "cpu-bf16-2", newest, false},
		{newest, old, newest, false}, {"cuda", old, gpuKind, false}, {"auto", old, newest, true}, {"auto", "", gpuKind, false},
	} {
		d, err := parse(t, c.text).open(gpu)
		if err != nil {
			t.Fatal(err)
		}
		Use(d)
		var said notes
		if got := Resume(c.began, &said).Kind(); got != c.want || (len(said) > 0) != c.told {
			t.Errorf("%s, begun on %q: %s, and says %q", c.text, c.began, got, said)
		}
		if again, err := parse(t, For(c.began).Choice.String()).open(gpu); err != nil || again.Kind() != c.want {
			t.Errorf("%s, begun on %q: a worker process opens %v, %v", c.text, c.began, again, err)
		}
	}
}

type renamed struct {
	device.Device
	kind string
}

func (r renamed) Kind() string { return r.kind }

// TestAGPUDrawsWhatFloat32Trained, as fast as it can; int16 is asked for by name.
func TestAGPUDrawsWhatFloat32Trained(t *testing.T) {
	const kind = "cuda-sm90-bf16-v3-26"
	gpu := &Device{Device: renamed{cpu.New(), kind}}
	for named, want := range map[string]string{"": kind, "cpu-f32-4": kind, "cpu-bf16-2": kind, "cpu-i16-1": "cpu-i16-1"} {
		if got := gpu.Drawing(named); got != want {
			t.Errorf("an adapter that names %q is drawn on %s, want %s", named, got, want)
		}
	}
}

// TestAGPUsEarlierVersionMeansTodays: a config or a stopped run may name it.
func TestAGPUsEarlierVersionMeansTodays(t *testing.T) {
	for named, want := range map[string]string{
		"cuda-sm90a-bf16-256": "cuda-sm90a-bf16-v3-256", "cuda-sm75-f32-simt-2": "cuda-sm75-f32-simt-v3-2", "cuda-sm80-f32-v3-64": "cuda-sm80-f32-v3-64",
		"cuda-sm90a-bf16-v2-256": "cuda-sm90a-bf16-v3-256", "cuda-sm75-f32-simt-v2-2": "cuda-sm75-f32-simt-v3-2",
	} {
		if got := Successor(named); got != want {
			t.Errorf("%s means %s, want %s", named, got, want)
		}
	}
}
