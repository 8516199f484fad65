package plan

import (
	"math"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestSharesMakeUpTheNoiseAndFitTheWord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		sites := rapid.IntRange(2, maxSites).Draw(t, "sites")
		trusted := rapid.IntRange(1, sites).Draw(t, "trusted")
		alone, err := New(Spec{
			Phase: "p", SampleRate: rapid.SampledFrom([]float64{0.02, 1}).Draw(t, "q"), Nominal: rapid.IntRange(100, 30_000).Draw(t, "n"),
			NoiseMultiplier: rapid.Float64Range(0.6, 200).Draw(t, "z"), ClipNorm: 1, Dim: 1000, Steps: 3, LossBound: 1,
		})
		if err != nil {
			t.Fatal(err)
		}
		shared, err := alone.Shared(sites, trusted)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range []Mechanism{shared, shared.WithHeadroom()} {
			s, h, total := m.ShareSigma(), int64(trusted), m.Total()
			if trusted >= sites-1 && !m.FitsWithout(max(0, sites-2)) {
				t.Fatalf("two sites of %+v cannot go on", m)
			}
			if h*s*s < m.SigmaInt*m.SigmaInt || h*(s-1)*(s-1) >= m.SigmaInt*m.SigmaInt || m.NoiseMultiplier() < alone.NoiseMultiplier() {
				t.Fatalf("%d shares of %d are not the least that make up %+v", h, s, m)
			}
			if all := float64(s) * math.Sqrt(float64(sites)); total.Joint() || math.Abs(float64(total.SigmaInt)-all) > 1 || float64(m.BatchBound()*m.Delta)+NoiseTail*all > maxWord {
				t.Fatalf("the total of %+v is %+v", m, total)
			}
			var read Mechanism
			b, err := m.MarshalBinary()
			if err != nil || read.UnmarshalBinary(b) != nil || read != m || read.UnmarshalBinary(b[:len(b)-2]) == nil || total.Validate() != nil {
				t.Fatalf("%+v is read back as %+v (%v)", m, read, err)
			}
		}
	})
}

func TestImpossibleSharesAreRefused(t *testing.T) {
	for want, change := range map[string]func(*Mechanism){
		"field Sites":       func(m *Mechanism) { m.Sites = 1 },
		"field Trusted":     func(m *Mechanism) { m.Trusted = 5 },
		"part of the noise": func(m *Mechanism) { m.SigmaInt = 398 },
		"do not fit":        func(m *Mechanism) { m.Trusted, m.SigmaInt = 1, maxWord/15 },
	} {
		m := Mechanism{Phase: "p", Everyone: true, Dim: 1, Delta: 100, SigmaInt: 400, ClipNorm: 1, Steps: 1, Divisor: 10, Sites: 4, Trusted: 4}
		if err := m.Validate(); err != nil {
			t.Fatal(err)
		}
		if change(&m); m.Validate() == nil || !strings.Contains(m.Validate().Error(), want) {
			t.Errorf("got %v, want %q", m.Validate(), want)
		}
	}
}

// The lemma of docs/mechanism.md, at an s so small that its η can be seen: the sum of h rounded draws has,
// up to a factor of 1 ± η, the law of their unrounded sum plus h − 1 uniform numbers, rounded.
func TestASumOfRoundedSharesIsPostProcessingOfOneDraw(t *testing.T) {
	const reach, fine = 40, 400 // integers on either side of zero; points of the quadrature between two
	cdf := func(x, sigma float64) float64 { return math.Erfc(-x/sigma/math.Sqrt2) / 2 }
	for _, c := range []struct {
		h int
		s float64
	}{{2, 0.5}, {2, 0.8}, {3, 0.6}, {3, 0.9}} {
		sum := map[int]float64{0: 1}
		for range c.h {
			next := map[int]float64{}
			for n, p := range sum {
				for k := -reach; k <= reach; k++ {
					next[n+k] += p * (cdf(0.5-math.Abs(float64(k)), c.s) - cdf(-0.5-math.Abs(float64(k)), c.s))
				}
			}
			sum = next
		}
		var ideal func(x float64, uniforms int) float64
		ideal = func(x float64, uniforms int) (p float64) {
			if sigma := c.s * math.Sqrt(float64(c.h)); uniforms == 0 {
				return cdf(0.5-x, sigma) - cdf(-0.5-x, sigma)
			}
			for i := range fine {
				p += ideal(x+(float64(i)+0.5)/fine-0.5, uniforms-1) / fine
			}
			return p
		}
		theta := 1.0
		for j := 1.0; j < 9; j++ {
			theta += 2 * math.Exp(-2*math.Pi*math.Pi*j*j*c.s*c.s/float64(c.h))
		}
		eta, worst, plain := math.Pow(theta, float64(c.h-1))-1, 0.0, 0.0
		for n := range 4 {
			worst = max(worst, math.Abs(sum[n]/ideal(float64(n), c.h-1)-1))
			plain = max(plain, math.Abs(sum[n]/ideal(float64(n), 0)-1))
		}
		if worst > eta || plain <= eta {
			t.Errorf("h %d, s %v: the laws differ by %.2g, η is %.2g, and one rounded draw, which is the wrong law, differs by %.2g", c.h, c.s, worst, eta, plain)
		}
	}
}

// Whichever sites were left out, the trusted ones that must remain make up the noise.
func TestASmallerRosterMakesUpTheNoise(t *testing.T) {
	m := Mechanism{SigmaInt: 10_000}
	for m.Sites = 2; m.Sites <= 8; m.Sites++ {
		for m.Trusted = 1; m.Trusted <= m.Sites; m.Trusted++ {
			for gone := range m.Sites {
				rest := m.Without(gone)
				s := rest.ShareSigma()
				if trusted := int64(max(1, m.Trusted-gone)); trusted*s*s < m.SigmaInt*m.SigmaInt {
					t.Errorf("%+v without %d sites: %d shares of %d are too little", m, gone, trusted, s)
				}
				noise := []int32{int32(float64(s) * math.Sqrt(float64(m.Sites-gone)))}
				m.Rescale(noise, gone)
				if want := m.Total().SigmaInt; math.Abs(float64(int64(noise[0])-want)) > 4 {
					t.Errorf("%+v without %d sites: learners see noise of %d, and expect %d", m, gone, noise[0], want)
				}
			}
		}
	}
}
