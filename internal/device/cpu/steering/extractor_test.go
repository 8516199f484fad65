package steering

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/nn/draws"
)

func normals(seed uint64, n int, sigma float32) []float32 {
	x := make([]float32, n)
	draws.New(draws.SeedKey(seed, "moments test")).Stream(0, 0, draws.Noise).Normals(x)
	return linalg.Scaled(sigma, x)
}

// randomlyWhitened has symmetric whitening matrices that mix all channels.
func randomlyWhitened(shape device.Shape, thumbnail [2]int) (_ *texture.Pyramid, _ *Extractor, whitening []float32) {
	weights, biases := texture.Filters(shape.C)
	p := texture.New(shape.C, [2]int{shape.H, shape.W}, thumbnail, texture.Depth{Levels: 3, Mapped: 2}, weights, biases)
	whitening = make([]float32, len(p.Levels)*texture.WhiteningSize)
	for _, b := range p.Blocks {
		copy(whitening[b.Level*texture.WhiteningSize:], linalg.Unpack(normals(1, b.To-b.From, 0.3), b.Side))
	}
	return p, NewExtractor(p), whitening
}

// Each block is tried alone, so that no large one hides the error of a small one.
func TestGradientAgainstFiniteDifferences(t *testing.T) {
	const h, short = 0.01, 5e-4
	for shape, thumbnail := range map[device.Shape][2]int{{C: 3, H: 32, W: 32}: {32, 32}, {C: 1, H: 28, W: 20}: {28, 20}, {C: 3, H: 45, W: 70}: {12, 16}} {
		p, e, whitening := randomlyWhitened(shape, thumbnail)
		image, statistics := normals(2, shape.Len(), 0.4), make([]float32, p.Dim)
		for _, b := range p.Blocks {
			weights := make([]float32, p.Dim)
			copy(weights[b.From:b.To], normals(3, p.Dim, 1))
			gradient, along := slices.Clone(e.Describe(image).Gradient(weights, whitening)), normals(4, len(image), 1/linalg.Sqrt(float32(len(image))))
			kernel.AddScaled(along, 1/linalg.Norm(gradient), gradient)
			at := func(step float32) float32 {
				moved := slices.Clone(image)
				kernel.AddScaled(moved, step, along)
				e.Describe(moved).Statistics(statistics, whitening)
				return linalg.Inner(weights, statistics)
			}
			got, want := linalg.Inner(gradient, along), []float32{(at(h) - at(-h)) / (2 * h)}
			if b.Statistic == texture.Peaks { // the least of absolute values lies beside a kink, so only one side has its slope
				want = []float32{(at(short) - at(0)) / short, (at(0) - at(-short)) / short}
			}
			if !slices.ContainsFunc(want, func(want float32) bool { return linalg.Abs(got/want-1) < 0.02 }) {
				t.Errorf("%v, block %v: the slope is %v, by differences %v", shape, b, got, want)
			}
		}
	}
}

// A unit's contribution must not depend on the image that its thread saw before.
func TestAnExtractorKeepsNothingOfAnImage(t *testing.T) {
	shape := device.Shape{C: 1, H: 7, W: 9}
	p, e, whitening := randomlyWhitened(shape, [2]int{7, 9})
	first, again := make([]float32, p.Dim), make([]float32, p.Dim)
	e.Describe(normals(1, shape.Len(), 0.4)).Statistics(first, whitening)
	e.Describe(normals(2, shape.Len(), 1)).Gradient(first, whitening)
	if e.Describe(normals(1, shape.Len(), 0.4)).Statistics(again, whitening); !slices.Equal(first, again) {
		t.Error("the statistics have changed")
	}
}

func BenchmarkStep(b *testing.B) {
	for _, side := range []int{32, 128, 256} {
		b.Run(fmt.Sprint(side), func(b *testing.B) {
			p, e, whitening := randomlyWhitened(device.Shape{C: 3, H: side, W: side}, [2]int{32, 32})
			image, statistics := normals(1, 3*side*side, 0.4), make([]float32, p.Dim)
			for b.Loop() {
				e.Describe(image).Statistics(statistics, whitening)
				e.Describe(image).Gradient(statistics, whitening)
			}
		})
	}
}

func TestAMirroredImageHasReflectedStatistics(t *testing.T) {
	for shape, n := range map[device.Shape]int{{C: 3, H: 32, W: 32}: 3, {C: 1, H: 28, W: 28}: 3, {C: 1, H: 6, W: 21}: 2} {
		p, e, whitening := randomlyWhitened(shape, [2]int{shape.H / 2, shape.W / 2})
		s := p.Structure()
		symmetric := s.Symmetric(normals(1, p.Dim, 0.3))
		for _, b := range p.Blocks {
			copy(whitening[b.Level*texture.WhiteningSize:], linalg.Unpack(symmetric[b.From:b.To], b.Side))
		}
		image, original, mirrored := normals(2, shape.Len(), 0.4), make([]float32, p.Dim), make([]float32, p.Dim)
		e.Describe(image).Statistics(original, whitening)
		h, w := shape.H, shape.W
		sources := []func(y, x int) int{func(y, x int) int { return y*w + w - 1 - x }, func(y, x int) int { return (h-1-y)*w + x }, func(y, x int) int { return x*w + y }}
		for i, source := range sources[:n] {
			reflected := make([]float32, len(image))
			for j := range reflected {
				reflected[j] = image[j-j%(h*w)+source(j/w%h, j%w)]
			}
			e.Describe(reflected).Statistics(mirrored, whitening)
			near := func(a, b float32) bool { return linalg.Abs(a-b) < 1e-3 }
			if !slices.EqualFunc(mirrored, s.Reflections[i].Apply(original), near) || slices.EqualFunc(mirrored, original, near) {
				t.Errorf("%v: reflection %d is not that of the image", shape, i)
			}
		}
	}
}

func TestARestoredImageHasTheSameGradient(t *testing.T) {
	for _, shape := range []device.Shape{{C: 3, H: 32, W: 32}, {C: 1, H: 6, W: 21}, {C: 3, H: 90, W: 70}} {
		p, e, whitening := randomlyWhitened(shape, [2]int{shape.H / 2, shape.W / 2})
		d, s := normals(1, p.Dim, 1), e.NewSnapshot()
		e.Describe(normals(2, shape.Len(), 0.4)).Save(s)
		want := slices.Clone(e.Gradient(d, whitening))
		e.Prefetch(s, d)
		if slices.Equal(e.Describe(normals(3, shape.Len(), 0.4)).Gradient(d, whitening), want) {
			t.Fatalf("%v: another image has the same gradient", shape)
		}
		if e.Restore(s, normals(2, shape.Len(), 0.4)); !slices.Equal(e.Gradient(d, whitening), want) {
			t.Errorf("%v: the restored image has another gradient", shape)
		}
	}
}
