package choice

import (
	"errors"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	_ "github.com/dploda/dploda/internal/testkit/testtier" // collects less
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"": "auto", "auto": "auto", "cpu": "cpu", "cpu-i16": "cpu-i16", "cpu-f32-2": "cpu-f32-2", "cpu-bf16-amx-1": "cpu-bf16-amx-1",
		"cuda":                            "cuda,batch=256",
		"cuda:2,0,batch=8":                "cuda:2,0,batch=8",
		"cuda:0,1":                        "cuda:0,1,batch=256",
		"cuda:0,0":                        "!GPU 0 is given twice",
		"cuda:0,-1":                       "!\"-1\" is no GPU's number",
		"cuda,1":                          "!there is no option \"1\"",
		"cuda:3":                          "cuda:3,batch=256",
		"cuda,batch=512":                  "cuda,batch=512",
		"cuda,precision=f32-simt":         "cuda,batch=256,precision=f32-simt",
		"cuda:1,precision=f32,batch=4096": "cuda:1,batch=4096,precision=f32",
		"cuda:0,batch=256,precision=bf16": "cuda:0,batch=256,precision=bf16",
		"cuda:01":                         "!\"01\" is no GPU's number",
		"cuda:":                           "!\"\" is no GPU's number",
		"cuda:-1":                         "!\"-1\" is no GPU's number",
		"cuda:one":                        "!\"one\" is no GPU's number",
		"cuda,":                           "!there is no option \"\"",
		"cuda,lanes=3":                    "!there is no option \"lanes\"; known are batch=N and precision=bf16 or f32",
		"cuda,batch=0":                    "!must be 1 to 4096, not \"0\"",
		"cuda,batch=4097":                 "!must be 1 to 4096, not \"4097\"",
		"cuda,batch":                      "!must be 1 to 4096, not \"\"",
		"cuda,batch=1,batch=2":            "!batch is given twice",
		"cuda,precision=fp16":             "!precision must be bf16, f32 or f32-simt, not \"fp16\"",
		"gpu":                             "!choose auto, cpu, cpu-i16",
		"CPU":                             "!choose auto, cpu, cpu-i16",
		"cpu-f16":                         "!choose auto, cpu, cpu-i16",
		"cpu-i16,batch=3":                 "!only cuda takes a number and options",
		"cpu:0":                           "!only cuda takes a number and options",
		"auto,batch=3":                    "!only cuda takes a number and options",
		",batch=3":                        "!only cuda takes a number and options",
	} {
		c, err := Parse(text)
		if wrong, ok := strings.CutPrefix(want, "!"); ok {
			if err == nil || !strings.Contains(err.Error(), wrong) {
				t.Errorf("%q: error %v, want %q", text, err, wrong)
			}
			continue
		}
		if err != nil || c.String() != want {
			t.Errorf("%q: %v, %v, want %s", text, c, err, want)
		}
		if again, err := Parse(c.String()); err != nil || again != c {
			t.Errorf("%q: %s is read as %v, %v", text, c, again, err)
		}
	}
}

func TestLanes(t *testing.T) {
	for kind, want := range map[string]int{
		cpu.New().Kind(): cpu.New().Lanes(), "cuda-sm90-bf16-v3-256": 256, "cuda-sm80-f32-v3-1": 1, "cuda-sm75-f32-simt-v3-64": 64,
		"cpu-f32-999": cpu.New().Lanes(), "cpu-f32-0": 0, "cpu-f32-": 0, "cpu-f64-1": 0, "cpu-1": 0, "-1": 0,
		"cpu-bf16-1": cpu.New().Lanes(), "cpu-bf16-amx-0a1b-2": cpu.New().Lanes(), "cpu-bf16": 0, "cpu-bf16-amx": 0,
		"cuda-90": 90, "cuda": 0, "cuda-sm90-bf16-v3-0": 0, "": 0, "tpu-4": 0, "cuda-sm90-bf16-v3-9999": 0,
	} {
		if got, err := Lanes(kind); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: %d, %v; want %d", kind, got, err, want)
		}
	}
}

// fake is a processor that passes for a GPU; spoil changes what it tells of gradients.
type fake struct {
	device.Device
	spoil func(run int, gradient []float32)
	runs  *int
}

func newFake(spoil func(int, []float32)) fake { return fake{cpu.New(), spoil, new(int)} }

func (f fake) Compile(l *device.OpList) (device.Executable, error) {
	exe, err := f.Device.Compile(l)
	return fakeExecutable{exe, f}, err
}

type fakeExecutable struct {
	device.Executable
	fake fake
}

func (e fakeExecutable) NewStream() (device.Stream, error) {
	s, err := e.Executable.NewStream()
	*e.fake.runs++
	return fakeStream{s, e.fake}, err
}

type fakeStream struct {
	device.Stream
	fake fake
}

func (s fakeStream) Gradient(lane int, dst []float32) error {
	err := s.Stream.Gradient(lane, dst)
	s.fake.spoil(*s.fake.runs, dst)
	return err
}

// otherWeights computes a little differently from the processor, as 16 bits do.
type otherWeights struct{ device.Device }

type roundingExecutable struct{ device.Executable }

func (d otherWeights) Compile(l *device.OpList) (device.Executable, error) {
	exe, err := d.Device.Compile(l)
	return roundingExecutable{exe}, err
}

func (e roundingExecutable) SetParam(name string, values []float32) error {
	values[0] *= 1.01
	return e.Executable.SetParam(name, values)
}

// fakeGPUs are so many of one architecture.
func fakeGPUs(n int, open func(Choice, int) (device.Device, error)) gpus {
	return gpus{open: open, list: func() (all []driver.GPU, _ error) {
		for i := range n {
			all = append(all, driver.GPU{Ordinal: i, Name: "Fake 100", UUID: "u" + strconv.Itoa(i), Memory: 80e9, Major: 9, Multiprocessors: 100})
		}
		return all, nil
	}}
}

// TestOpen: what was named is opened or refused, and auto falls back on the processor
// where GPUs are missing, compute wrongly, or differ from run to run.
func TestOpen(t *testing.T) {
	explicit, err := Parse("cuda:1,batch=64,precision=bf16")
	if err != nil {
		t.Fatal(err)
	}
	sound := func(int, []float32) {}
	for name, c := range map[string]struct {
		spoil  func(run int, gradient []float32)
		rounds bool
		err    error
		wrong  string // in the error of an explicit choice; empty: it is taken
	}{
		"sound":     {spoil: sound},
		"rounding":  {spoil: sound, rounds: true},
		"absent":    {spoil: sound, err: errors.New("no driver"), wrong: "no driver"},
		"wrong":     {spoil: func(_ int, g []float32) { clear(g[len(g)/2:]) }, wrong: "something else than the processor"},
		"unsteady":  {spoil: func(run int, g []float32) { g[0] *= 1 + float32(run)/1e5 }, wrong: "other bits the second time"},
		"no number": {spoil: func(_ int, g []float32) { g[3] = float32(math.NaN()) }, wrong: "something else than the processor"},
	} {
		t.Run(name, func(t *testing.T) {
			asked := ""
			gpu := fakeGPUs(2, func(choice Choice, ordinal int) (device.Device, error) {
				if ordinal == 1 {
					asked = choice.String()
				}
				if c.rounds {
					return otherWeights{cpu.New()}, nil
				}
				return newFake(c.spoil), c.err
			})
			d, err := explicit.open(gpu)
			switch {
			case asked != explicit.String():
				t.Errorf("%s was opened for %s", asked, explicit)
			case c.wrong != "" && (err == nil || !strings.Contains(err.Error(), c.wrong)):
				t.Errorf("error %v, want %q", err, c.wrong)
			case c.wrong == "" && (err != nil || d.Choice != explicit || !strings.Contains(d.String(), "GPU 1, Fake 100")):
				t.Errorf("%v, %v", d, err)
			}
			if d, err = (Choice{}).open(gpu); err != nil {
				t.Fatal(err)
			}
			if !strings.HasPrefix(asked, "cuda,batch=256,") || (d.Choice.String() == "cpu") != (c.wrong != "") {
				t.Errorf("auto is %s after asking for %s", d.Choice, asked)
			}
			if d, err = (Choice{name: "cpu"}).open(gpus{}); err != nil || d.Kind() != cpu.New().Kind() || d.Check() != nil {
				t.Errorf("%v, %v", d, err)
			}
		})
	}
}

// TestFallback: matrix units that fail the self-check are done without, unless a person asked for them.
func TestFallback(t *testing.T) {
	gpu := fakeGPUs(1, func(c Choice, _ int) (device.Device, error) {
		return newFake(func(_ int, g []float32) {
			if c.precision != fallbackPrecision {
				clear(g)
			}
		}), nil
	})
	for _, c := range []Choice{{}, {name: "cuda", batch: DefaultBatch}} {
		d, err := c.open(gpu)
		if err != nil || d.Choice.String() != "cuda:0,batch=256,precision=f32-simt" || !strings.Contains(d.String(), "fails its self-check") {
			t.Errorf("%s opens %v: %v", c, d, err)
		}
	}
	if d, err := (Choice{name: "cuda", batch: DefaultBatch, precision: "bf16"}).open(gpu); err == nil {
		t.Errorf("bf16 opens %v", d)
	}
}
