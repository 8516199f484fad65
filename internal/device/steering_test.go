package device

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/device/texture"
)

// steered has the inputs of a step on grey images of 4x5 pixels.
type steered struct {
	*Builder
	x, velocity, box, rate Value
	pyramid                *texture.Pyramid
}

func newSteered() steered {
	b := NewBuilder()
	weights, biases := texture.Filters(1)
	return steered{
		b, b.Input("x", Shape{1, 4, 5}), b.Input("velocity", Shape{1, 4, 5}), b.Input("box", Shape{4, 1, 1}), b.Input("rate", Shape{1, 1, 1}),
		texture.New(1, [2]int{4, 5}, [2]int{4, 5}, texture.Depth{Levels: 1}, weights, biases),
	}
}

func (s steered) texture(x Value) Value {
	return s.Texture(x, s.pyramid, s.Param("whitening", false, 1, texture.WhiteningSize))
}

func (s steered) match(x Value, features int, change func(*Matching)) Value {
	each := s.Param("each", false, features)
	m := Matching{
		Cohort: 2, Centre: each, Gains: each, Metric: each, Pooled: each, Relevance: each,
		Means: s.Param("means", false, 3, features), Weights: s.Param("weights", false, 3, logistic.Inputs(features)), Known: s.Param("known", false, 3),
	}
	if change != nil {
		change(&m)
	}
	class := s.Index("class", 3)
	return s.Match(x, class, class, m)
}

// A pullback's ops stand where it was recorded, between what gives its gradient and what takes its result.
func TestPullbackStandsInTheForwardList(t *testing.T) {
	s := newSteered()
	statistics := s.texture(s.Add(s.x, s.Crop(s.x, s.box, 4, 5)))
	gradient := s.Pullback(statistics, s.match(statistics, s.pyramid.Dim, nil), s.x)
	s.Pullback(statistics, s.Input("unused", s.Shape(statistics)), s.x)
	s.Step(s.x, gradient, s.rate)
	s.Output("x", s.x)
	l, err := s.Forward()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, op := range l.Ops {
		got = append(got, strings.TrimPrefix(fmt.Sprintf("%T", op), "*device."))
	}
	// Scale copies the gradient that both terms of the sum share, before the crop adds to it.
	if want := []string{"Crop", "Add", "Texture", "Match", "TextureBackward", "Scale", "CropBackward", "Step"}; !slices.Equal(got, want) {
		t.Fatalf("the list is %v, want %v", got, want)
	}
	if crop := l.Ops[6].(*CropBackward); l.Ops[4].(*TextureBackward).DY != l.Ops[3].(*Match).D || !crop.Accumulate || crop.DX != gradient {
		t.Errorf("the gradients are not joined: %+v, %+v", l.Ops[4], crop)
	}
}

func TestSteeringRefusals(t *testing.T) {
	for _, c := range []struct {
		want   string
		record func(s steered)
	}{
		{"texture statistics of 1 channels", func(s steered) { s.texture(s.box) }},
		{`"w" must be frozen`, func(s steered) { s.Texture(s.x, s.pyramid, s.Param("w", true, 1, texture.WhiteningSize)) }},
		{`"w" must be frozen, and of the dimensions`, func(s steered) { s.Texture(s.x, s.pyramid, s.Param("w", false, 2, texture.WhiteningSize)) }},
		{"the box has the shape", func(s steered) { s.Crop(s.x, s.rate, 2, 2) }},
		{"the statistics has the shape", func(s steered) { s.match(s.box, 3, nil) }},
		{"needs a cohort", func(s steered) { s.match(s.box, 4, func(m *Matching) { m.Cohort = 0 }) }},
		{"skews within its 4", func(s steered) { s.match(s.box, 6, func(m *Matching) { m.Skews = []Skew{{At: 4}} }) }},
		{`"means" must be frozen`, func(s steered) { s.match(s.box, 4, func(m *Matching) { m.Weights = m.Means }) }},
		{"the variance has", func(s steered) {
			s.Momentum(Momentum{Velocity: s.velocity, Variance: s.box, G: s.x, X: s.x, Averaging: s.rate})
		}},
		{"the averaging has", func(s steered) {
			s.Momentum(Momentum{Velocity: s.velocity, Variance: s.x, G: s.x, X: s.x, Averaging: s.box})
		}},
		{"the rate has", func(s steered) { s.Step(s.x, s.velocity, s.box) }},
		{"step", func(s steered) { s.Step(s.x, s.box, s.rate) }},
		{"pull back", func(s steered) { s.Pullback(s.texture(s.x), s.box, s.x) }},
		{"without trainable parameters", func(s steered) { s.Pullback(s.Linear(s.x, s.Param("w", true, 1, 1), NoParam), s.velocity, s.x) }},
		{"nor on an input", func(s steered) { s.Pullback(s.SiLU(s.box), s.box, s.x) }},
		{"the box of a crop has no gradient", func(s steered) { s.Pullback(s.Crop(s.x, s.box, 4, 5), s.velocity, s.box) }},
		{"a match has no gradient", func(s steered) { s.Pullback(s.match(s.box, 4, nil), s.box, s.box) }},
		{"a pullback has no gradient", func(s steered) { s.Pullback(s.Pullback(s.SiLU(s.x), s.velocity, s.x), s.velocity, s.x) }},
		{"an update has no gradient", func(s steered) {
			s.Step(s.x, s.velocity, s.rate)
			s.Pullback(s.x, s.velocity, s.x)
		}},
	} {
		s := newSteered()
		c.record(s)
		if _, err := s.Forward(); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want an error with %q", err, c.want)
		}
	}
}
