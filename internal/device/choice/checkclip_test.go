package choice

import (
	"math"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// faulty is the processor with one fault in its clipping, or none.
type faulty struct {
	device.Device
	fault string
}

type faultyExecutable struct {
	device.Executable
	fault string
}

type faultyStream struct {
	device.Stream
	fault  string
	before *float32
}

func (f faulty) Compile(l *device.OpList) (device.Executable, error) {
	exe, err := f.Device.Compile(l)
	return faultyExecutable{exe, f.fault}, err
}

func (e faultyExecutable) NewStream() (device.Stream, error) {
	s, err := e.Executable.NewStream()
	return faultyStream{s, e.fault, new(float32)}, err
}

func (s faultyStream) SetInput(name string, lane int, data []float32) error {
	last := cpu.New().Lanes() - 1
	if s.fault == "the last lane rounds differently" && lane == last {
		data[0] = math.Nextafter32(data[0], 2)
	}
	if s.fault == "a lane reads the one before" && lane == last-1 && name == "image" {
		*s.before = data[0]
	}
	if s.fault == "a lane reads the one before" && lane == last && name == "image" {
		data[0] += 0 * *s.before
	}
	return s.Stream.SetInput(name, lane, data)
}

func (s faultyStream) SquaredNorms(dst []float64) error {
	err := s.Stream.SquaredNorms(dst)
	if s.fault == "norms in float32" {
		dst[0] = float64(float32(dst[0]))
	}
	return err
}

func (s faultyStream) Accumulate(n int, scale []float64, limit uint64, sum []int32, kept []bool) error {
	switch s.fault {
	case "no limit":
		limit *= 100
	case "one over the limit":
		limit++
	}
	err := s.Stream.Accumulate(n, scale, limit, sum, kept)
	norms := make([]float64, len(scale))
	if err == nil {
		err = s.SquaredNorms(norms)
	}
	if s.fault == "a NaN gets in" && math.IsNaN(norms[n-1]) || s.fault == "one unit off" {
		sum[len(sum)-1]++
	}
	return err
}

func TestTheCheckFindsFaultyClipping(t *testing.T) {
	for _, examples := range []int{1, checkExamples} {
		for _, fault := range []string{"", "norms in float32", "no limit", "one over the limit", "a NaN gets in", "one unit off"} {
			if err := checkClipping(faulty{cpu.New(), fault}, examples); (err == nil) != (fault == "") {
				t.Errorf("%d examples, fault %q: %v", examples, fault, err)
			}
		}
	}
	if check(faulty{cpu.New(), "no limit"}) == nil {
		t.Error("the self-check does not check the clipping")
	}
}

func TestTheCheckFindsLanesThatDiffer(t *testing.T) {
	for _, fault := range []string{"the last lane rounds differently", "a lane reads the one before"} {
		if err := check(faulty{cpu.New(), fault}); err == nil || !strings.Contains(err.Error(), "other bits in the last lane") {
			t.Errorf("%s: %v", fault, err)
		}
	}
}
