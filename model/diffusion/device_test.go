package diffusion

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/nn/draws"
)

// smallNetwork is a denoiser on the real device: a convolution of the sample
// with the time's and the class's embedding added. scale tells two apart.
func smallNetwork(t *testing.T, dev device.Device, channels int, scale float32) device.Executable {
	t.Helper()
	b := device.NewBuilder()
	x := b.Input(SampleInput, device.Shape{C: channels, H: 2, W: 2})
	time := b.Input(TimeInput, device.Shape{C: 3, H: 1, W: 1})
	class := b.Embedding(b.Param("class", false, 10, 4), b.Index(ClassIndex, 10))
	y := b.SiLU(b.Conv2D(x, b.Param("conv", false, 4, channels, 3, 3), device.NoParam, device.Pad(1)))
	y = b.AddChannels(y, b.Linear(time, b.Param("time", false, 4, 3), device.NoParam))
	b.Output(OutputName, b.AddChannels(y, class))
	list, err := b.Forward()
	if err != nil {
		t.Fatal(err)
	}
	exe, err := dev.Compile(list)
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range list.Params() {
		values := make([]float32, p.Len())
		draws.New(draws.SeedKey(1, "weights")).Stream(uint64(i), 0, draws.Init).Normals(values)
		for j := range values {
			values[j] *= scale
		}
		if err := exe.SetParam(p.Name, values); err != nil {
			t.Fatal(err)
		}
	}
	return exe
}

// TestSamplingOnTheDevice: on real executables too, an image's bytes do not
// depend on its lane, its company or the number of goroutines.
func TestSamplingOnTheDevice(t *testing.T) {
	s, d, _ := fakeSampler(t, DPM)
	s.Guidance = 0.5
	dev := cpu.New()
	d.Lanes, d.Adapted, d.Base = dev.Lanes(), smallNetwork(t, dev, 5, 0.2), smallNetwork(t, dev, 5, 0.1)
	d.Times = Fractions(0.35, 0.95, 1000)
	for i := range d.Time {
		d.Time[i] = []float32{float32(i) / 1000, 1, -1}
	}
	var requests []Request
	for i := range 3*dev.Lanes() + 5 {
		requests = append(requests, Request{Index: uint64(i), Class: i % 9, Prototype: []float32{1, -1, float32(i) / 50, 0}})
	}
	want := sampled(t, s, d, requests)
	different := map[string]bool{}
	for image := range maps.Values(want) {
		different[string(image)] = true
	}
	if len(different) != len(requests) {
		t.Errorf("only %d of %d images differ", len(different), len(requests))
	}
	for _, threads := range []int{1, 2, 7} {
		s.Threads = threads
		requests = append(requests[3:], requests[:3]...)
		for index, image := range sampled(t, s, d, requests) {
			if !slices.Equal(image, want[index]) {
				t.Fatalf("%d threads: image %d changed", threads, index)
			}
		}
	}
}

// smallSampling is a sampler of smallNetwork on a device, with requests for more than one group of lanes.
func smallSampling(t *testing.T, dev device.Device, solver Solver, scale float32, images int) (*Sampler, *Denoiser, []Request) {
	t.Helper()
	s, d, _ := fakeSampler(t, solver)
	d.Lanes, d.PrototypeChannels, d.Adapted = dev.Lanes(), 0, smallNetwork(t, dev, 4, scale)
	for i := range d.Time {
		d.Time[i] = []float32{float32(i) / 1000, 1, -1}
	}
	requests := make([]Request, images)
	for i := range requests {
		requests[i] = Request{Index: uint64(i), Class: i % 9}
	}
	return s, d, requests
}

func TestImagesThatStayOnADeviceAreTheHosts(t *testing.T) {
	for name, change := range map[string]func(*Sampler, []Request){
		"velocity": func(*Sampler, []Request) {},
		"epsilon":  func(s *Sampler, _ []Request) { s.Prediction = Epsilon },
		"guidance": func(s *Sampler, _ []Request) { s.Guidance = 1.5 },
		"starts at several timesteps": func(_ *Sampler, requests []Request) {
			for i := range requests {
				requests[i].Start, requests[i].From = make([]float32, fakeSize), 300+20*i
			}
		},
	} {
		var images [2]map[uint64][]uint8
		for i, dev := range []device.Device{cpu.New(), conformance.AsResident(cpu.New())} {
			s, d, requests := smallSampling(t, dev, DPM, 0.2, 21)
			change(s, requests)
			images[i] = sampled(t, s, d, requests)
		}
		for index, want := range images[0] {
			if got := images[1][index]; !slices.EqualFunc(got, want, func(a, b uint8) bool { return max(a, b)-min(a, b) <= 1 }) {
				t.Errorf("%s: image %d is %v, and on the host %v", name, index, got, want)
			}
		}
	}
}

// denoisings counts the steps that a device's streams take by themselves.
type denoisings struct {
	device.Executable
	n *atomic.Int64
}

func (e denoisings) NewStream() (device.Stream, error) {
	s, err := e.Executable.NewStream()
	if r, ok := s.(device.Resident); ok {
		s = &countedStream{r, e.n}
	}
	return s, err
}

type countedStream struct {
	device.Resident
	n *atomic.Int64
}

func (s *countedStream) Denoise(input, output string, steps []device.DenoisingStep) error {
	s.n.Add(1)
	return s.Resident.Denoise(input, output, steps)
}

// Outside the adapters' timesteps the base takes the steps. A solver that uses the step before must then stay on the host.
func TestImagesChangeNetworksOnADevice(t *testing.T) {
	for solver, stays := range map[Solver]bool{DDIM: true, DPM: false} {
		var images [2]map[uint64][]uint8
		var byBase, byAdapted atomic.Int64
		for i, dev := range []device.Device{cpu.New(), conformance.AsResident(cpu.New())} {
			s, d, requests := smallSampling(t, dev, solver, 0.2, 5)
			d.Base, d.Adapted = denoisings{smallNetwork(t, dev, 4, 0.1), &byBase}, denoisings{d.Adapted, &byAdapted}
			d.Times, s.Steps, s.Eta, s.Guidance = Fractions(0.35, 0.8, 1000), 10, 0, 0.5
			images[i] = sampled(t, s, d, requests)
		}
		if (byBase.Load() > 0) != stays || (byAdapted.Load() > 0) != stays {
			t.Errorf("%s: the device has denoised %d times with the base, and %d with adapters", solver, byBase.Load(), byAdapted.Load())
		}
		for index, want := range images[0] {
			if got := images[1][index]; !slices.EqualFunc(got, want, func(a, b uint8) bool { return max(a, b)-min(a, b) <= 1 }) {
				t.Errorf("%s: image %d is %v, and on the host %v", solver, index, got, want)
			}
		}
	}
}

// Without the steps' noise, or with the same noise in every step, the spread would differ by a tenth or more.
func TestADevicesNoiseSpreadsImagesAsTheHosts(t *testing.T) {
	spread := func(dev device.Device) (sum float64) {
		s, d, requests := smallSampling(t, dev, DDPM, 0, 500)
		s.Steps = 4
		for _, image := range sampled(t, s, d, requests) {
			for _, v := range image {
				sum += math.Abs(float64(v) - 127.5)
			}
		}
		return sum
	}
	if ratio := spread(conformance.AsResident(cpu.New())) / spread(cpu.New()); math.Abs(ratio-1) > 0.03 {
		t.Errorf("the images spread %.3f times as far as the host's", ratio)
	}
}

func TestADeviceReportsPredictionsThatAreNotNumbers(t *testing.T) {
	s, d, requests := smallSampling(t, conformance.AsResident(cpu.New()), DPM, float32(math.NaN()), 2)
	if err := s.Sample(context.Background(), d, requests, func(int, []uint8) {}); !errors.Is(err, ErrNotNumbers) {
		t.Errorf("a network of NaN gives %v", err)
	}
}
