package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/textures"
	"github.com/dploda/dploda/internal/phase/statistics/tokens"
)

// guideGraph is the encoder's statistics of an image, or else the step that package guide takes with these and the
// textures'. Random numbers stand for all that a run learns.
func guideGraph(encoder *vit.Model, image device.Shape, work string, cohort int) *statistics.Graph {
	g, steering := statistics.NewGraph(image, encoder), textures.SteeringFor(0)
	thumbnail := device.Shape{C: image.C, H: min(image.H, 32), W: min(image.W, 32)}
	kinds := []statistics.Kind{textures.New(image, thumbnail, texture.Depth{Levels: 3, Mapped: 2}, &steering), tokens.ForRun(encoder, image, nil).Kind(image)}
	for _, k := range kinds {
		for _, t := range slices.Concat(k.About().Constant, k.About().Fitted) {
			if linalg.Norm(t.Data) == 0 {
				copy(t.Data, positive(t.Name, len(t.Data)))
			}
		}
	}
	if work == encodeImages {
		g.Output(statistics.ImageName, kinds[1].Record(g))
		return g
	}
	g.Steers, g.Cohort = true, cohort
	number := device.Shape{C: 1, H: 1, W: 1}
	class, velocity, averaging := g.Index("class", classes), g.Input("velocity", image), g.Input("averaging", number)
	for _, k := range kinds {
		dim, name := k.About().Dim(), k.About().Name
		o := k.Objective(steering.Enlarge, positive("gains", dim), 0)
		random := func(part string, rows, columns int) device.ParamID {
			return g.Constant(name+part, uniform(part, rows*columns), rows, columns)
		}
		vector := g.Constant(name+"vector", positive("gains", dim), dim)
		gradient := k.Gradient(g, func(values device.Value) device.Value {
			return g.Match(values, class, class, device.Matching{
				Cohort: cohort, Classifier: o.Classifier, Temperature: o.Temperature, Skews: o.Skews,
				Centre: vector, Gains: vector, Metric: g.Constant(name+"metric", o.Metric, dim), Pooled: vector, Relevance: vector,
				Means: random("means", classes, dim), Weights: random("weights", classes, logistic.Inputs(dim)), Known: g.Constant(name+"known", positive("known", classes), classes),
			})
		})
		g.Momentum(device.Momentum{
			Velocity: velocity, Variance: g.Input(name+"variance", device.Shape{C: 1, H: image.H, W: image.W}), Averaging: averaging,
			G: gradient, X: g.Image, Smoothing: o.Smoothing, Decay: 0.5, Gain: o.Gain,
		})
	}
	g.Step(g.Image, velocity, g.Input("rate", number))
	g.Output(statistics.ImageName, g.Image)
	return g
}

// positive draws numbers from 0.1 to 0.5, which suit every input of the guide's lists: pixels, a crop's box, variances and rates.
func positive(name string, n int) []float32 {
	values := uniform(name, n)
	for i, v := range values {
		values[i] = 0.3 + 0.2*v
	}
	return values
}

// compiling is a device that gives what it compiles to a job.
type compiling struct {
	device.Device
	job *job
}

func (c compiling) Compile(l *device.OpList) (device.Executable, error) {
	exe, err := c.Device.Compile(l)
	c.job.list, c.job.exe = l, &kept{Executable: exe}
	return c.job.exe, err
}

// guideJob runs the list on images that are on the device already, as they are in steering.
func guideJob(dev device.Device, encoder *vit.Model, image device.Shape, work string) (*job, error) {
	j := &job{device: dev.Kind(), whole: 4 * streams * dev.Lanes(), runs: 1}
	if _, err := guideGraph(encoder, image, work, min(dev.Lanes(), textures.MaxCohort)).Compile(compiling{dev, j}); err != nil {
		return nil, err
	}
	s, err := filled(j, dev.Lanes())
	j.step = func(_ context.Context, images int) (err error) {
		for ; images > 0 && err == nil; images -= dev.Lanes() {
			err = s.Run()
		}
		return err
	}
	return j, err
}

// filled returns a stream with random inputs in so many lanes.
func filled(j *job, lanes int) (device.Stream, error) {
	s, err := j.exe.NewStream()
	for _, in := range j.list.Inputs {
		n := j.list.Shapes[in.Value].Len()
		values := positive(in.Name, n+lanes)
		for lane := 0; lane < lanes && err == nil; lane++ {
			err = s.SetInput(in.Name, lane, values[lane:][:n])
		}
	}
	return s, err
}

// compareSteering holds what one step does to an image against the processor's.
func (s *testbed) compareSteering(p cuda.Precision) (any, string, error) {
	const cohort = 2
	image := device.Shape{C: 3, H: 16, W: 16}
	change := func(dev device.Device) ([]float32, error) {
		j, after := new(job), make([]float32, image.Len())
		if _, err := guideGraph(vit.Random(1), image, steer, cohort).Compile(compiling{dev, j}); err != nil {
			return nil, err
		}
		stream, err := filled(j, cohort)
		if err != nil {
			return nil, err
		}
		err = errors.Join(stream.Run(), stream.Output(statistics.ImageName, 0, after))
		linalg.AddScaled(after, -1, positive(statistics.ImageName, len(after)))
		return after, err
	}
	dev, err := s.device(p, cohort)
	if err != nil {
		return nil, "", err
	}
	want, onCPU := change(cpu.New())
	got, onGPU := change(dev)
	if err := errors.Join(onCPU, onGPU); err != nil {
		return nil, "", err
	}
	off, most := relativeError(got, want), mostEncoderErrors[p].Gradient
	if !(off <= most) {
		err = fmt.Errorf("a step of steering is not the processor's: the relative error may be %g", most)
	}
	return encoderErrors{Gradient: off}, fmt.Sprintf("%s: relative error %.1e of a step of steering", p, off), err
}
