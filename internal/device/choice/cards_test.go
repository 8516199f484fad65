package choice

import (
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
