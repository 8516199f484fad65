package conformance

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
)

// AsResident returns a device whose streams are a [device.Resident] by its definition, on the host. A training step or a
// sampler on it has the noise that a GPU draws, so the two can be compared.
func AsResident(d device.Device) device.Device { return residentDevice{d} }

type residentDevice struct{ device.Device }

func (d residentDevice) Compile(l *device.OpList) (device.Executable, error) {
	e, err := d.Device.Compile(l)
	return residentExecutable{e, d.Lanes(), l}, err
}

type residentExecutable struct {
	device.Executable
	lanes int
	list  *device.OpList
}

func (e residentExecutable) NewStream() (device.Stream, error) {
	s, err := e.Executable.NewStream()
	r := &residentStream{Stream: s, list: e.list, sum: make([]int32, e.list.Trainable())}
	for range e.lanes {
		r.lanes = append(r.lanes, residentLane{inputs: map[string][]float32{}, outputs: map[string][]float32{}, noises: map[string]device.Noise{}})
	}
	return r, err
}

type residentStream struct {
	device.Stream
	list  *device.OpList
	lanes []residentLane
	holds bool
	sum   []int32
}

type residentLane struct {
	inputs            map[string][]float32
	outputs           map[string][]float32 // that Denoise has changed since the last Run
	noises            map[string]device.Noise
	conditional, last []float32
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
		clear(l.outputs)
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

func (s *residentStream) Output(name string, lane int, dst []float32) error {
	err := s.Stream.Output(name, lane, dst)
	copy(dst, s.lanes[lane].outputs[name])
	return err
}

func (s *residentStream) Denoise(input, output string, steps []device.DenoisingStep) error {
	n := 0
	for _, out := range s.list.Outputs {
		if out.Name == output {
			n = s.list.Shapes[out.Value].Len()
		}
	}
	for lane, step := range steps {
		l, p := &s.lanes[lane], make([]float32, n)
		if err := s.Output(output, lane, p); err != nil {
			return err
		}
		if l.last == nil {
			l.conditional, l.last = make([]float32, n), make([]float32, n)
		}
		step.Apply(l.inputs[input], p, l.conditional, l.last)
		l.outputs[output] = p
		if err := s.Stream.SetInput(input, lane, l.inputs[input]); err != nil {
			return err
		}
	}
	return nil
}

func (s *residentStream) HoldSum() error {
	s.holds = true
	clear(s.sum)
	return nil
}

func (s *residentStream) AddRounded(scale float64, limit int32) (finite bool, err error) {
	gradient, most := make([]float32, len(s.sum)), float64(limit)
	if err := s.AddGradient(gradient); err != nil {
		return false, err
	}
	for i, g := range gradient {
		v := float64(g) * scale
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return false, nil
		}
		s.sum[i] += int32(math.RoundToEven(min(max(v, -most), most)))
	}
	return true, nil
}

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
