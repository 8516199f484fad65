package task

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/model/diffusion"
)

// lastInputs are what lane 0 of a stream was last given, by name.
type lastInputs map[string][]float32

type recordingDevice struct {
	device.Device
	inputs lastInputs
}

func (d recordingDevice) Compile(l *device.OpList) (device.Executable, error) {
	e, err := d.Device.Compile(l)
	return recordingExecutable{e, d.inputs}, err
}

type recordingExecutable struct {
	device.Executable
	inputs lastInputs
}

func (e recordingExecutable) NewStream() (device.Stream, error) {
	s, err := e.Executable.NewStream()
	return recordingStream{s, e.inputs}, err
}

type recordingStream struct {
	device.Stream
	inputs lastInputs
}

func (s recordingStream) SetInput(name string, lane int, data []float32) error {
	if lane == 0 {
		s.inputs[name] = slices.Clone(data)
	}
	return s.Stream.SetInput(name, lane, data)
}

// A perfect prediction of the target gives the image back, also where the device draws the noise.
func TestAResidentStreamsTargetLeadsToTheImage(t *testing.T) {
	const timestep, image = 50, 7
	for _, prediction := range []diffusion.Prediction{diffusion.Epsilon, diffusion.Velocity} {
		inputs := lastInputs{}
		n, err := tinyOn(conformance.AsResident(recordingDevice{cpu.New(), inputs}))
		if err != nil {
			t.Fatal(err)
		}
		p := n.preparation
		p.Prediction, p.Times = prediction, diffusion.Range{From: timestep, To: timestep + 1}
		accumulate(t, n.gradient(t, 1, 1), []uint32{3, image}, make([]int32, n.mechanism.Dim+1))
		got, want := make([]float32, 64), make([]float32, 64)
		prediction.Clean(got, inputs[diffusion.SampleInput][:64], inputs[TargetInput], p.Tables.Signal[timestep], p.Tables.Noise[timestep])
		diffusion.Levels(want, n.data.Image(image))
		if !slices.EqualFunc(got, want, func(a, b float32) bool { return math.Abs(float64(a-b)) < 1e-5 }) {
			t.Errorf("%s: the target leads to %v, not to %v", prediction, got, want)
		}
	}
}
