package device

import (
	"slices"

	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/device/texture"
)

// These ops steer images by gradient descent.

// ByExample reports whether an op is one of them, a [Warp] or [Blobs]. A processor computes them an example at a time,
// and values that only they use are float32 on every device.
func ByExample(op Op) bool {
	switch op.(type) {
	case *Texture, *TextureBackward, *Crop, *CropBackward, *Match, *Momentum, *Step, *Warp, *CropMap, *WeightedSums, *Blobs:
		return true
	}
	return false
}

// Texture sets Y to the statistics of the image X. Whitening has a symmetric matrix for each level.
type Texture struct {
	Y, X      Value
	Pyramid   *texture.Pyramid
	Whitening ParamID
}

// TextureBackward is the gradient DX (+)= of the image X from DY, that of its statistics.
type TextureBackward struct {
	DX, DY, X  Value
	Pyramid    *texture.Pyramid
	Whitening  ParamID
	Accumulate bool
}

// Crop resamples a box of X to the size of Y. Box is its top, left, height and width, as fractions of X's sides.
// Along each axis, an output is the mean of the pixels under a triangle around its centre. The triangle's half
// width is the larger of one pixel of X and one of Y.
type Crop struct{ Y, X, Box Value }

// CropBackward is DX (+)= the adjoint of [Crop] on DY.
type CropBackward struct {
	DX, DY, Box Value
	Accumulate  bool
}

// Match sets D to where the statistics X should move, so that a cohort's members with one target have that mean,
// and a classifier recognises each. Lanes influence each other in it, so a list
// that has it must never see private images.
//
// A member's features are f = (X - Centre)·Gains. Where X is shorter than Centre, it stands for the last values,
// and the first features are Pooled's. Then
//
//	m = (Means[target] - the mean of f over the members with that target)·Metric
//	D = (m + min(Classifier·(1 - p), 1)·‖m‖·g/‖g‖)·Gains
//
// for the probability p of the class, by the [logistic.Classifier] at Temperature, and the gradient g of log p by f. Where
// Known[class] is 0, g is left out. Skews apply last. Lanes beyond the last whole cohort get zeros.
type Match struct {
	D, X   Value
	Class  Index // the same throughout a cohort
	Target Index
	*Matching
}

// Matching is what a [Match] is given.
type Matching struct {
	Cohort                                   int     // so many consecutive lanes
	Centre, Gains, Metric, Pooled, Relevance ParamID // [feature]
	Means, Weights, Known                    ParamID // [target, feature], [class, input], [class]
	Classifier, Temperature                  float32
	Skews                                    []Skew
}

// A Skew multiplies an element of a [Match]'s result by Up if it is positive, and else by Down.
type Skew struct {
	At       int
	Up, Down float32
}

// Momentum changes Velocity and Variance {1,H,W} in place, by the gradient G of the image X:
//
//	d = G, smoothed, at a root mean square of 1
//	Variance += Averaging·(the channels' mean of d², blurred by Window - Variance)
//	Velocity = Decay·Velocity + Gain·mask·d/√(Variance + Epsilon)
//
// The mask is √((1 + Masking)·c/(c + Masking·the mean of c)). The local contrast c is [ContrastFloor] plus the
// channels' mean of (X - X blurred)², blurred. Both blurs are CoarseBlur.
type Momentum struct {
	Velocity, Variance, G, X, Averaging Value
	Smoothing
	Decay, Gain float32
}

// Smoothing preconditions an image's gradient. Blurs are standard deviations in pixels.
type Smoothing struct {
	Blur float64 `json:"blur"`
	// Each channel's difference from the channels' mean is then blurred again, and weighted by Chroma.
	ChromaBlur float64 `json:"chroma_blur"`
	Chroma     float32 `json:"chroma"`
	// Coarse times a blurred copy is then added, which strengthens low frequencies.
	CoarseBlur float64 `json:"coarse_blur"`
	Coarse     float32 `json:"coarse"`
	// Window and Epsilon are for the local second moment, as in Adam. A gradient can be far larger on flat ground than at edges.
	Window  float64 `json:"window"`
	Epsilon float32 `json:"epsilon"`
	// Masking shortens the steps where the image has less contrast than elsewhere, so that flat ground stays flat.
	Masking float32 `json:"masking,omitempty"`
}

// ContrastFloor is about the variance that rounding to bytes adds to a flat image.
const ContrastFloor = 5e-6

// Step adds Rate·Velocity to X in place, and clamps it to [-1, 1]. NaN stays.
type Step struct{ X, Velocity, Rate Value }

// Texture is the statistics {p.Dim,1,1} of an image from -1 to 1. whitening is [levels, texture.WhiteningSize].
func (b *Builder) Texture(x Value, p *texture.Pyramid, whitening ParamID) Value {
	if size := p.Levels[0].Size; b.Shape(x) != (Shape{p.Colours, size[0], size[1]}) {
		b.fail("texture statistics of %d channels of %v cannot take %v", p.Colours, size, b.Shape(x))
	}
	b.checkConstant(whitening, len(p.Levels), texture.WhiteningSize)
	y := b.value(Shape{p.Dim, 1, 1})
	return b.record(y, &Texture{Y: y, X: x, Pyramid: p, Whitening: whitening})
}

// Crop resamples the box {4,1,1} of x to a height and a width.
func (b *Builder) Crop(x, box Value, height, width int) Value {
	b.checkShape("box", box, Shape{4, 1, 1})
	y := b.value(Shape{b.Shape(x).C, height, width})
	return b.record(y, &Crop{Y: y, X: x, Box: box})
}

// Match is where the statistics x {n,1,1} should move.
func (b *Builder) Match(x Value, class, target Index, m Matching) Value {
	n, dim, classes := b.Shape(x).Len(), b.dims(m.Centre, 1)[0], b.index(class).N
	b.checkShape("statistics", x, Shape{min(n, dim), 1, 1})
	for _, p := range []ParamID{m.Centre, m.Gains, m.Metric, m.Pooled, m.Relevance} {
		b.checkConstant(p, dim)
	}
	b.checkConstant(m.Means, b.index(target).N, dim)
	b.checkConstant(m.Weights, classes, logistic.Inputs(dim))
	b.checkConstant(m.Known, classes)
	if m.Cohort < 1 || slices.ContainsFunc(m.Skews, func(s Skew) bool { return s.At < 0 || s.At >= n }) {
		b.fail("a match needs a cohort, and skews within its %d statistics", n)
	}
	d := b.value(b.Shape(x))
	return b.record(d, &Match{D: d, X: x, Class: class, Target: target, Matching: &m})
}

// Momentum updates the inputs m.Velocity and m.Variance, which keep their values from one Run to the next.
func (b *Builder) Momentum(m Momentum) {
	s := b.Shape(m.G)
	b.checkSame("accelerate", m.Velocity, m.G)
	b.checkSame("mask", m.X, m.G)
	b.checkShape("variance", m.Variance, Shape{1, s.H, s.W})
	b.checkShape("averaging", m.Averaging, Shape{1, 1, 1})
	b.record(m.Velocity, &m)
}

// Step updates the input x likewise.
func (b *Builder) Step(x, velocity, rate Value) {
	b.checkSame("step", x, velocity)
	b.checkShape("rate", rate, Shape{1, 1, 1})
	b.record(x, &Step{X: x, Velocity: velocity, Rate: rate})
}

func (b *Builder) checkShape(role string, v Value, want Shape) {
	if b.Shape(v) != want {
		b.fail("the %s has the shape %v, not %v", role, b.Shape(v), want)
	}
}

func (b *Builder) checkConstant(p ParamID, dims ...int) {
	if got := b.dims(p, len(dims)); b.err == nil && (!slices.Equal(got, dims) || b.params[p].Trainable) {
		b.fail("parameter %q must be frozen, and of the dimensions %v", b.name(p), dims)
	}
}

func (o *Texture) Reads() []Value          { return []Value{o.X} }
func (o *Texture) Writes() []Value         { return []Value{o.Y} }
func (o *TextureBackward) Reads() []Value  { return []Value{o.DY, o.X} }
func (o *TextureBackward) Writes() []Value { return []Value{o.DX} }
func (o *Crop) Reads() []Value             { return []Value{o.X, o.Box} }
func (o *Crop) Writes() []Value            { return []Value{o.Y} }
func (o *CropBackward) Reads() []Value     { return []Value{o.DY, o.Box} }
func (o *CropBackward) Writes() []Value    { return []Value{o.DX} }
func (o *Match) Reads() []Value            { return []Value{o.X} }
func (o *Match) Writes() []Value           { return []Value{o.D} }
func (o *Momentum) Reads() []Value         { return []Value{o.G, o.X, o.Averaging, o.Velocity, o.Variance} }
func (o *Momentum) Writes() []Value        { return []Value{o.Velocity, o.Variance} }
func (o *Step) Reads() []Value             { return []Value{o.X, o.Velocity, o.Rate} }
func (o *Step) Writes() []Value            { return []Value{o.X} }

func (o *Texture) backward(r *reverse) {
	if dx, add := r.contribute(o.X); dx != NoValue {
		r.emit(&TextureBackward{DX: dx, DY: r.gradient(o.Y), X: o.X, Pyramid: o.Pyramid, Whitening: o.Whitening, Accumulate: add})
	}
}

func (o *Crop) backward(r *reverse) {
	r.refuse(o.Box, "the box of a crop has no gradient")
	if dx, add := r.contribute(o.X); dx != NoValue {
		r.emit(&CropBackward{DX: dx, DY: r.gradient(o.Y), Box: o.Box, Accumulate: add})
	}
}

func (o *Match) backward(r *reverse)    { r.refuse(o.D, "a match has no gradient") }
func (o *Momentum) backward(r *reverse) { r.refuse(o.Velocity, "an update has no gradient") }
func (o *Step) backward(r *reverse)     { r.refuse(o.X, "an update has no gradient") }
