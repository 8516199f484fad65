package choice

import (
	"errors"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// breaking returns so many GPUs, of which those marked in broken compute wrongly.
func breaking(n int) (machine gpus, broken []bool) {
	broken = make([]bool, n)
	return fakeGPUs(n, func(_ Choice, ordinal int) (device.Device, error) {
		return newFake(func(_ int, g []float32) {
			if broken[ordinal] {
				clear(g)
			}
		}), nil
	}), broken
}

func TestAllSoundGPUsOfOneTypeAreTaken(t *testing.T) {
	machine, broken := breaking(4)
	broken[2] = true
	list, open := machine.list, machine.open
	machine.list = func() ([]driver.GPU, error) { // a small one for the screen comes first
		all, err := list()
		all[0].Major, all[0].Multiprocessors = 7, 6
		return all, err
	}
	for text, want := range map[string]string{
		"auto": "1,3", "cuda:3,2": "3", "cuda:0": "0",
		"cuda:2": "GPU 2, Fake 100 fails its self-check", "cuda:1,4": "there is no GPU 4", "cuda:0,1": "would round differently",
	} {
		d, err := parse(t, text).open(machine)
		if err != nil && !strings.Contains(err.Error(), want) || err == nil && d.Choice.gpus != want {
			t.Errorf("%s opens %v, %v; want %s", text, d, err, want)
		}
		if text == "auto" && (len(device.Cards(d.Device)) != 2 || len(d.Idle) != 2) {
			t.Errorf("auto has %d cards, and says %q", len(device.Cards(d.Device)), d.Idle)
		}
	}
	machine = fakeGPUs(3, func(c Choice, ordinal int) (device.Device, error) {
		if ordinal == 0 {
			return renamed{cpu.New(), "cuda-odd-16"}, nil
		}
		return open(c, 1)
	})
	if d, err := parse(t, "cuda").open(machine); err != nil || d.Choice.gpus != "1,2" {
		t.Errorf("beside a GPU of another device type: %v, %v", d, err)
	}
}

// held is a GPU of which other programs hold some memory.
type held struct {
	renamed
	free int64
}

func (h held) Free() int64                      { return h.free }
func (h held) Room(*device.OpList) (int, int64) { return h.Lanes(), 0 }

func TestAutoTakesTheFastestUsableGroup(t *testing.T) {
	model := func(name string, capability, multiprocessors, mhz int, memory int64) driver.GPU {
		return driver.GPU{Name: name, Major: capability / 10, Minor: capability % 10, Multiprocessors: multiprocessors, ClockKHz: 1000 * mhz, Memory: memory}
	}
	as := func(state string, g driver.GPU) driver.GPU {
		g.UUID, g.Exclusive = state, state == "exclusive"
		return g
	}
	h100, a100, v100 := model("H100", 90, 132, 1980, 80e9), model("A100", 80, 108, 1410, 40e9), model("V100", 70, 80, 1530, 32e9)
	t4, p40 := model("T4", 75, 40, 1590, 16e9), model("P40", 61, 30, 1531, 24e9)
	rtx3050, rtx3060, rtx4090 := model("GeForce RTX 3050", 86, 20, 1777, 4e9), model("GeForce RTX 3060", 86, 28, 1777, 12e9), model("GeForce RTX 4090", 89, 128, 2520, 24e9)
	for name, c := range map[string]struct {
		gpus []driver.GPU
		want string
	}{
		"an H100 beside two V100s":      {[]driver.GPU{v100, v100, h100}, "2"},
		"an A100 beside three T4s":      {[]driver.GPU{t4, a100, t4, t4}, "1"},
		"an RTX 3060 beside a P40":      {[]driver.GPU{p40, rtx3060}, "1"},
		"three RTX 4090 beside an A100": {[]driver.GPU{a100, rtx4090, rtx4090, rtx4090}, "1,2,3"},
		"a small card beside a V100":    {[]driver.GPU{rtx3050, v100}, "1"},
		"a small card alone":            {[]driver.GPU{rtx3050}, "0"},
		"the fastest is busy":           {[]driver.GPU{as("busy", h100), a100}, "1"},
		"one of a group is full":        {[]driver.GPU{as("busy", t4), t4}, "1"},
		"one of a group is busy":        {[]driver.GPU{as("busy", a100), a100}, "0,1"},
		"the fastest is taken":          {[]driver.GPU{as("taken", h100), t4}, "1"},
		"one cannot be described":       {[]driver.GPU{t4, {Fault: errors.New("it has fallen off the bus")}, t4}, "0,2"},
		"exclusive mode":                {[]driver.GPU{as("exclusive", t4)}, "0"},
	} {
		for i := range c.gpus {
			c.gpus[i].Ordinal = i
		}
		machine := gpus{list: func() ([]driver.GPU, error) { return c.gpus, nil }, open: func(choice Choice, ordinal int) (device.Device, error) {
			g := c.gpus[ordinal]
			if g.UUID == "taken" || g.Major < 7 || g.Major == 7 && choice.precision != fallbackPrecision {
				return nil, errors.New("it cannot be opened")
			}
			if g.UUID == "busy" {
				g.Memory /= 10
			}
			return held{renamed{cpu.New(), "cuda-" + g.Name}, g.Memory}, nil
		}}
		d, err := Choice{}.open(machine)
		if err != nil || d.Choice.gpus != c.want || len(d.cards)+len(d.Idle) != len(c.gpus) || d.Exclusive() != c.gpus[0].Exclusive {
			t.Errorf("%s: %v, %v; want GPUs %s", name, d, err, c.want)
		} else if d.Exclusive() {
			if d, err = (Choice{}).Sharing().open(machine); err != nil || d.Beside() {
				t.Errorf("%s: a coordinator takes %v, %v", name, d, err)
			}
		}
	}
}

func TestWorkersDivideTheGPUs(t *testing.T) {
	machine, _ := breaking(3)
	d, err := parse(t, "cuda").open(machine)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range [][]string{{"0,1,2"}, {"0,2", "1"}, {"0", "1", "2", "0"}} {
		for i := range want {
			if got := d.Part(i, len(want)).Choice.gpus; got != want[i] {
				t.Errorf("worker %d of %d has GPUs %s, want %s", i, len(want), got, want[i])
			}
		}
	}
}

func TestWhichGPUsRemain(t *testing.T) {
	machine, broken := breaking(3)
	d, err := parse(t, "cuda:0,1").open(machine)
	if err != nil {
		t.Fatal(err)
	}
	if _, lost := d.Remaining(); lost != nil {
		t.Errorf("sound GPUs are lost: %v", lost)
	}
	broken[0] = true
	if uuids, lost := d.Remaining(); uuids != "u1" || lost == nil || d.Check() == nil {
		t.Errorf("after GPU 0 failed: %q, %v", uuids, lost)
	}
	broken[1] = true
	if uuids, lost := d.Remaining(); uuids != "u0,u1" || lost == nil {
		t.Errorf("after a fault took both from the process: %q, %v", uuids, lost)
	}
	clear(broken)
	t.Setenv(restartVariable, "1:u1")
	if d, err = parse(t, "cuda:0,1").AfterRestart().open(machine); err != nil || d.MayRestart() || d.Choice.String() != "cuda:1,batch=256,precision=bf16" {
		t.Errorf("the new process opens %v, %v", d, err)
	}
}
