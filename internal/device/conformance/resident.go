package conformance

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// AsResident returns a device whose streams are a [device.Resident] by its definition, on the host. A training step
// on it has the noise that a GPU draws, so the two can be compared.
func AsResident(d device.Device) device.Device { return residentDevice{d} }

type residentDevice struct{ device.Device }

func (d residentDevice) Compile(l *device.OpList) (device.Executable, error) {
	e, err := d.Device.Compile(l)
	return residentExecutable{e, d.Lanes(), l.Trainable()}, err
}

type residentExecutable struct {
	device.Executable
	lanes, trainable int
}

func (e residentExecutable) NewStream() (device.Stream, error) {
	s, err := e.Executable.NewStream()
	r := &residentStream{Stream: s, sum: make([]int32, e.trainable)}
	for range e.lanes {
		r.lanes = append(r.lanes, residentLane{map[string][]float32{}, map[string]device.Noise{}})
	}
	return r, err
}

type residentStream struct {
	device.Stream
	lanes []residentLane
	holds bool
	sum   []int32
}

type residentLane struct {
	inputs map[string][]float32
	noises map[string]device.Noise
}

func (s *residentStream) SetInput(name string, lane int, data []float32) error {
	s.lanes[lane].inputs[name] = slices.Clone(data)
	return s.Stream.SetInput(name, lane, data)
}

func (s *residentStream) SetNoise(name string, lane int, n device.Noise) error {
	s.lanes[lane].noises[name] = n
	return nil
}

func (s *residentStream) Run() error {
	for lane, l := range s.lanes {
		for name, noise := range l.noises {
			x := slices.Clone(l.inputs[name])
			noise.Apply(x)
			if err := s.Stream.SetInput(name, lane, x); err != nil {
				return err
			}
		}
	}
	return s.Stream.Run()
}

func (s *residentStream) HoldSum() { s.holds = true }

func (s *residentStream) Accumulate(n int, scale []float64, limitSq uint64, sum []int32, kept []bool) error {
	if s.holds {
		sum = s.sum
	}
	return s.Stream.Accumulate(n, scale, limitSq, sum, kept)
}

func (s *residentStream) TakeSum(sum []int32) error {
	for i, v := range s.sum {
		sum[i] += v
	}
	clear(s.sum)
	return nil
}
