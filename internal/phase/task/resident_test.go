package task

import (
	"errors"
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

// losingSum is a stream whose sum cannot be fetched, and stays on the device.
type losingSum struct{ device.Resident }

func (losingSum) TakeSum([]int32) error { return errors.New("the copy fails") }

// What an abandoned step left on the device would count its examples twice in the next.
func TestAStepBeginsWithAnEmptySum(t *testing.T) {
	n, err := tinyOn(conformance.AsResident(cpu.New()))
	if err != nil {
		t.Fatal(err)
	}
	g, want, got := n.gradient(t, 1, 2), make([]int32, n.mechanism.Dim+1), make([]int32, n.mechanism.Dim+1)
	accumulate(t, g, []uint32{1, 2}, want)
	thread, sound := g.threads[0], g.threads[0].resident
	thread.resident = losingSum{sound}
	if err := g.Accumulate(t.Context(), 0, planKey, []uint32{1, 2, testExamples}, got); err == nil {
		t.Fatal("the second micro-batch has a unit that does not exist, and does not fail")
	}
	thread.resident = sound
	if accumulate(t, g, []uint32{1, 2}, got); !slices.Equal(got, want) {
		t.Error("the step has the examples of the abandoned one")
	}
}
