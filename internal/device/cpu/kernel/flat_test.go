package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// flatCases run on four vectors of one length and report what Clamp reports.
var flatCases = []struct {
	name string
	run  func(v *[4][]float32) bool
}{
	{"combine", func(v *[4][]float32) bool { Combine(v[0], 0.3, v[1], -1.7, v[2]); return true }},
	{"combine in place", func(v *[4][]float32) bool { Combine(v[0], 0.3, v[0], 1, v[2]); return true }},
	{"add scaled", func(v *[4][]float32) bool { AddScaled(v[0], 0.3, v[1]); return true }},
	{"divide difference", func(v *[4][]float32) bool { DivideDifference(v[0], v[1], 0.3, v[2], 0.7); return true }},
	{"multiply", func(v *[4][]float32) bool { Multiply(v[0], v[0], v[1]); return true }},
	{"add multiplied", func(v *[4][]float32) bool { AddMultiplied(v[0], v[1], v[3]); return true }},
	{"multiply sign", func(v *[4][]float32) bool { MultiplySign(v[0], v[1], v[3]); return true }},
	{"inverse sqrt", func(v *[4][]float32) bool { InverseSqrt(v[0], 0.3, v[2], 0.01); return true }},
	{"multiply abs", func(v *[4][]float32) bool { MultiplyAbs(v[0], v[1], v[3]); return true }},
	{"abs backward", func(v *[4][]float32) bool { AbsBackward(v[0], v[1], v[2], -0.3, v[3]); return true }},
	{"add products", func(v *[4][]float32) bool { AddProducts(v[0], v[1], v[2], v[3]); return true }},
	{"clamp", func(v *[4][]float32) bool { return Clamp(v[0], 1) }},
	{"adam", func(v *[4][]float32) bool { Adam(v[0], v[1], v[2], v[3], adamStep(0)); return true }},
	{"adam with noise", func(v *[4][]float32) bool { Adam(v[0], v[1], v[2], v[3], adamStep(0.2)); return true }},
}

func adamStep(noise float32) AdamStep {
	return AdamStep{Beta1: 0.9, Rest1: 0.1, Beta2: 0.99, Rest2: 0.01, Rate: 0.02, Correction: 0.3, Keep: 0.999, Eps: 1e-3,
		NoiseVariance: noise, NoiseFloor: 0.01}
}

// flatVectors returns four vectors. The third is positive as a second moment is,
// unless value gives special numbers.
func flatVectors(n int, value func(*rand.Rand) float32) (v [4][]float32) {
	r := rand.New(rand.NewPCG(uint64(n), 7))
	for k := range v {
		v[k] = make([]float32, n)
		for i := range v[k] {
			v[k][i] = value(r)
			if k == 2 {
				v[k][i] *= v[k][i]
			}
		}
	}
	return v
}

// fencedCopies returns copies of vectors between fences.
func fencedCopies(of [4][]float32) (v [4][]float32, check func(*testing.T)) {
	var checks [4]func(*testing.T)
	for k := range v {
		v[k], checks[k] = fenced(len(of[k]))
		copy(v[k], of[k])
	}
	return v, func(t *testing.T) {
		t.Helper()
		for _, c := range checks {
			c(t)
		}
	}
}

func TestFlatLevelsAgree(t *testing.T) {
	levels := fastLevels(t)
	sizes := []int{maxFlat - 1, 2*maxFlat + 17}
	for n := range 68 {
		sizes = append(sizes, n)
	}
	for _, n := range sizes {
		for kind, value := range map[string]func(*rand.Rand) float32{"normal": normal, "special": special} {
			drawn := flatVectors(n, value)
			for _, c := range flatCases {
				use(t, "portable")
				want, _ := fencedCopies(drawn)
				numbers := c.run(&want)
				for _, level := range levels {
					use(t, level)
					got, check := fencedCopies(drawn)
					what := fmt.Sprintf("%s of %d %s values on %s", c.name, n, kind, level)
					if found := c.run(&got); found != numbers {
						t.Fatalf("%s reports %v, want %v", what, found, numbers)
					}
					for k := range got {
						sameBits(t, fmt.Sprintf("%s, vector %d", what, k), want[k], got[k])
					}
					check(t)
				}
			}
		}
	}
}

// TestClampFindsNaN puts one NaN anywhere, also into the tail.
func TestClampFindsNaN(t *testing.T) {
	restore := active
	defer func() { active = restore }()
	for _, level := range Levels() {
		use(t, level)
		for i := range 67 {
			x := make([]float32, 67)
			x[(i+1)%67], x[i] = -3, float32(math.NaN())
			if Clamp(x, 1) || x[i] == x[i] || x[(i+1)%67] != -1 {
				t.Fatalf("%s: a NaN at %d gives %v", level, i, x)
			}
		}
	}
}

// TestFlatFormulas holds the flat kernels to their float64 formulas.
func TestFlatFormulas(t *testing.T) {
	adam := func(noise float64) func(d, x, y, z float64) float64 {
		return func(d, x, y, z float64) float64 {
			m, v := 0.9*x+0.1*z, (0.99*y+0.01*z*z)/0.3
			if noise > 0 {
				return 0.999*d - 0.02*m/math.Sqrt(max(v-noise, 0.01))
			}
			return 0.999*d - 0.02*m/(math.Sqrt(v)+1e-3)
		}
	}
	formulas := []func(d, x, y, z float64) float64{
		func(d, x, y, z float64) float64 { return 0.3*x - 1.7*y },
		func(d, x, y, z float64) float64 { return 0.3*d + y },
		func(d, x, y, z float64) float64 { return d + 0.3*x },
		func(d, x, y, z float64) float64 { return (x - 0.3*y) / 0.7 },
		func(d, x, y, z float64) float64 { return d * x },
		func(d, x, y, z float64) float64 { return d + x*z },
		func(d, x, y, z float64) float64 { return x * math.Copysign(1, z) },
		func(d, x, y, z float64) float64 { return 0.3 / math.Sqrt(y+0.01) },
		func(d, x, y, z float64) float64 { return d * z },
		func(d, x, y, z float64) float64 { return d + (y-0.3)*math.Copysign(1, z) },
		func(d, x, y, z float64) float64 { return d*x + y*z },
		func(d, x, y, z float64) float64 { return min(max(d, -1), 1) },
		adam(0), adam(0.2),
	}
	for c, formula := range formulas {
		before, _ := fencedCopies(flatVectors(41, normal))
		got, _ := fencedCopies(flatVectors(41, normal))
		flatCases[c].run(&got)
		for i := range got[0] {
			var v [4]float64
			for k := range v {
				v[k] = float64(before[k][i])
			}
			near(t, flatCases[c].name, formula(v[0], v[1], v[2], v[3]), got[0][i], 1e-6)
		}
	}
}

func TestFlatLengths(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Fatal("vectors of 3 and 4 elements were combined")
		}
	}()
	Combine(make([]float32, 3), 1, make([]float32, 3), 1, make([]float32, 4))
}

// TestAddRoundedLevelsAgree has ties, sums that wrap, and one number that is left out, also in the tail.
func TestAddRoundedLevelsAgree(t *testing.T) {
	for _, level := range Levels() {
		use(t, level)
		for at, out := range map[int]float64{-1: 0, 0: 200, 9: -200, 17: math.Inf(1), 30: math.NaN(), 36: 1e30} {
			x, got, want := make([]float32, 37), make([]int32, 37), make([]int32, 37)
			for i := range x {
				x[i], got[i] = float32(11*i-199), math.MaxInt32-int32(i*i)
				want[i] = got[i] + int32(math.RoundToEven(float64(x[i])/2))
				if i == at {
					x[i], want[i] = float32(out), got[i]
				}
			}
			if all := AddRounded(got, 0.5, x, 100); all != (at < 0) || !slices.Equal(got, want) {
				t.Errorf("%s: with %g at %d it reports %v and gives %v, want %v", level, out, at, all, got, want)
			}
		}
	}
}
