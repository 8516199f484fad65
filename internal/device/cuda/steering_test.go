//go:build cuda && linux

package cuda

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/device/texture"
)

var steeredShape = device.Shape{C: 3, H: 4, W: 5}

// compileSteering compiles a whole step of cohorts of three images, in six lanes.
func compileSteering(t *testing.T) *executable {
	const classes = 2
	weights, biases := texture.Filters(steeredShape.C)
	size := [2]int{steeredShape.H, steeredShape.W}
	p := texture.New(steeredShape.C, size, size, texture.Depth{Levels: 1, Mapped: 1}, weights, biases)
	b, number := device.NewBuilder(), device.Shape{C: 1, H: 1, W: 1}
	x, velocity, each := b.Input("x", steeredShape), b.Input("velocity", steeredShape), b.Param("each", false, p.Dim)
	statistics := b.Texture(x, p, b.Param("whitening", false, 1, texture.WhiteningSize))
	class := b.Index("class", classes)
	d := b.Match(statistics, class, class, device.Matching{
		Cohort: 3, Classifier: 3, Temperature: 1, Centre: each, Gains: each, Metric: each, Pooled: each, Relevance: each,
		Means: b.Param("means", false, classes, p.Dim), Weights: b.Param("weights", false, classes, logistic.Inputs(p.Dim)), Known: b.Param("known", false, classes),
	})
	rate := b.Input("rate", number)
	b.Momentum(device.Momentum{
		Velocity: velocity, Variance: b.Input("variance", device.Shape{C: 1, H: size[0], W: size[1]}), G: b.Pullback(statistics, d, x), X: x, Averaging: rate,
		Decay: 0.8, Gain: 1, Smoothing: device.Smoothing{Blur: 0.5, ChromaBlur: 0.6, Chroma: 0.25, CoarseBlur: 2, Coarse: 1.5, Window: 1, Epsilon: 0.1},
	})
	b.Step(x, velocity, rate)
	b.Output("x", x)
	l, err := b.Forward()
	must(t, err)
	e, err := emulated(t, Options{Precision: BFloat16, Lanes: 6}).Compile(l)
	must(t, err)
	for _, p := range l.Params() {
		must(t, e.SetParam(p.Name, spread(p.Len(), 0.3)))
	}
	return e.(*executable)
}

// steer takes steps, before each of which it sets only the rates, and returns all images.
func steer(t *testing.T, e *executable, steps int) []float32 {
	s, err := e.NewStream()
	must(t, err)
	n := steeredShape.Len()
	images := spread(e.Lanes()*n, 0.7)
	for lane := range e.Lanes() {
		must(t, s.SetInput("x", lane, images[lane*n:][:n]))
		must(t, s.SetIndex("class", lane, lane/3))
	}
	for range steps {
		for lane := range e.Lanes() {
			must(t, s.SetInput("rate", lane, []float32{0.05}))
		}
		must(t, s.Run())
	}
	for lane := range e.Lanes() {
		must(t, s.Output("x", lane, images[lane*n:][:n]))
	}
	return images
}

// TestPassesKeepCohortsWhole, and keep what steps change in place.
func TestPassesKeepCohortsWhole(t *testing.T) {
	e := compileSteering(t)
	plans, want := e.plans, steer(t, e, 2)
	if len(plans) != 2 || plans[1].pass != 3 {
		t.Fatalf("there are %d plans, want those of 6 and of 3 lanes", len(plans))
	}
	if slices.Equal(steer(t, e, 1), want) {
		t.Error("the second step changes nothing")
	}
	if e.plans = plans[1:]; !slices.Equal(steer(t, e, 2), want) {
		t.Error("two passes give other bits than one")
	}
}

func TestImagesStayOnTheGPUBetweenSteps(t *testing.T) {
	const steps = 3
	e := compileSteering(t)
	table := *e.driver
	var up, down []int64
	e.driver.CopyIn = func(s driver.Stream, to, from driver.Address, bytes int64) error {
		up = append(up, bytes)
		return table.CopyIn(s, to, from, bytes)
	}
	e.driver.CopyOut = func(s driver.Stream, to, from driver.Address, bytes int64) error {
		down = append(down, bytes)
		return table.CopyOut(s, to, from, bytes)
	}
	e.driver.BeginCapture = func(s driver.Stream) error {
		defer func() { up, down = nil, nil }()
		return table.BeginCapture(s)
	}
	e.driver.EndCapture = func(s driver.Stream) (driver.Graph, error) {
		if up != nil || down != nil {
			t.Errorf("every launch of the graph copies %v bytes to the GPU, and %v from it", up, down)
		}
		return table.EndCapture(s)
	}
	steer(t, e, steps)
	rates := 4 * int64(e.Lanes())
	if !slices.Equal(up, []int64{int64(e.incoming), rates, rates}) || !slices.Equal(down, []int64{int64(e.outgoing)}) {
		t.Errorf("%d steps copy %v bytes to the GPU, and %v from it", steps, up, down)
	}
}
