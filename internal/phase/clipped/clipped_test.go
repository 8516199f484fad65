package clipped

import (
	"math/rand/v2"
	"testing"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

const margin = 1.1

const width = 16

func newMeans(groups int, sigma, radius float32) Means {
	return Means{groups, width, sigma, margin, &Totals{Radius: radius, Rows: make([]float32, Dim(groups, width))}}
}

// vector is a unit's, which must be no longer than 1.
func vector(t *testing.T, m Means, images int, group func() int, value func() float32) []float32 {
	dst := make([]float32, len(m.Rows))
	m.Contribute(clip.NewVector(dst), make([]uint32, images), func(_ int, row func(int) []float32) {
		values := row(group())
		for j := range values {
			values[j] += value()
		}
	})
	if !(linalg.Norm(dst) <= 1) {
		t.Fatalf("a unit's vector has the norm %v", linalg.Norm(dst))
	}
	return dst
}

func TestVectorsStayInTheirBlocksAndNorm(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, scale := range []float32{0, 1e-20, 0.3, 1, 1e12} {
		for images := 1; images < 20; images++ {
			vector(t, newMeans(4, 1, 1), images, func() int { return r.IntN(4) }, func() float32 { return scale * r.Float32() })
		}
	}
}

// Values are ±0.25 plus standard noise, which a unit's images average out. The third group is empty.
func TestMeansFindTheRadius(t *testing.T) {
	const units, size = 400, 0.25
	r := rand.New(rand.NewPCG(1, 2))
	for _, images := range []int{1, 25} {
		for _, guess := range []float32{0.01, 300} {
			m := newMeans(3, 2, guess)
			for step := range 14 {
				if step <= 10 {
					m.Reset(m.Radius)
				}
				sum := make([]float32, len(m.Rows))
				for i := range sum {
					sum[i] = m.Sigma * float32(r.NormFloat64())
				}
				for u := range units {
					linalg.AddScaled(sum, 1, vector(t, m, images, func() int { return u % 2 }, func() float32 { return size*float32(1-u%2*2) + float32(r.NormFloat64()) }))
				}
				m.Add(sum)
			}
			near := func(name string, got, want, tolerance float32) {
				if !(linalg.Abs(got-want) < tolerance) {
					t.Errorf("%d images a unit, from a radius of %v: %s is %v, want %v ± %v", images, guess, name, got, want, tolerance)
				}
			}
			radius := margin * linalg.Sqrt(width*(size*size+1/float32(images)))
			near("the radius", m.Radius, radius, radius/8)
			for group, want := range []float32{size, -size} {
				mean, _ := m.Mean(group, group+1)
				near("a mean", linalg.Sum(mean)/width, want, size/5)
				near("a count", m.Units(group), units/2, 4*m.UnitsNoise())
			}
			empty, noise := m.Mean(2, 3)
			near("the noise", linalg.Norm(empty)/linalg.Sqrt(width), noise, noise/2)
		}
	}
}

// Of 2 whole and 6 divided sums, the mean has the noise of 2 + 6/3 whole ones. The 3,200 errors give their deviation
// within 6 %, but for a chance of 2 in a million. Counting each sum as whole would claim 29 % less.
func TestDividedSumsCountAsFractions(t *testing.T) {
	const parts, units, value, trials = 3, 3000, 0.01, 200
	r := rand.New(rand.NewPCG(1, 2))
	var squares, claimed float32
	for range trials {
		m := newMeans(1, 1, 1)
		for step := range 8 {
			summed := newMeans(1+min(step/2, 1)*(parts-1), 1, 1)
			sum := linalg.Scaled(units, vector(t, summed, 1, func() int { return summed.Groups - 1 }, func() float32 { return value }))
			for i := range sum {
				sum[i] += float32(r.NormFloat64())
			}
			m.Radius = 1
			m.AddDivided(sum, summed.Groups)
		}
		mean, noise := m.Mean(0, 1)
		for _, v := range mean {
			squares, claimed = squares+(v-value)*(v-value), claimed+noise*noise
		}
		if got := m.Units(0); linalg.Abs(got-units) > 6*m.UnitsNoise() {
			t.Fatalf("%v units, of %d", got, units)
		}
	}
	if ratio := linalg.Sqrt(squares / claimed); linalg.Abs(ratio-1) > 0.06 {
		t.Errorf("the errors are %v times their claimed noise", ratio)
	}
}
