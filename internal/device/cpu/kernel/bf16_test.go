package kernel

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
)

// multipliers returns both twins, and all else that this machine can run.
func multipliers() []Multiplier {
	all := []Multiplier{{}, {Tiles: true}}
	if m := Emulation(); m.by != byTwin {
		all = append(all, m)
	}
	return append(all, Multipliers()...)
}

// withTwins returns the multipliers that promise the bits of a twin.
func withTwins(t *testing.T) []Multiplier {
	fast := slices.DeleteFunc(multipliers(), func(m Multiplier) bool { return m.by == byTwin || m.Fingerprint != "" })
	if len(fast) == 0 {
		t.Skip("this machine runs the twins only: nothing to compare")
	}
	return fast
}

func rounded(values []float32) []float32 {
	r := make([]float32, len(values))
	for i, v := range values {
		r[i] = math.Float32frombits(roundBF16(v))
	}
	return r
}

// wide has many sizes, so that the order of a sum shows in its bits.
func wide(r *rand.Rand) float32 { return float32(math.Ldexp(r.NormFloat64(), -r.IntN(8))) }

// hardValues are what bits are compared with: also numbers whose products are about the
// smallest normal one, and awkward ones, so few that not every sum is NaN.
var hardValues = []func(*rand.Rand) float32{
	wide,
	func(r *rand.Rand) float32 { return wide(r) * 0x1p-60 },
	func(r *rand.Rand) float32 {
		if r.IntN(16) == 0 {
			return special(r)
		}
		return wide(r)
	},
}

// nearSum fails unless got is a float32 sum of so many terms, whose sizes add up to size.
func nearSum(t *testing.T, m Multiplier, got float32, want, size float64, terms int) {
	if !(math.Abs(float64(got)-want) <= float64(terms+1)*0x1p-23*size) {
		t.Helper()
		t.Fatalf("%+v gives %g, the rounded factors give %g", m, got, want)
	}
}

// TestBF16Offered: the emulated processor of tools/avx512 follows the manual. A real one may
// not, and is then told of.
func TestBF16Offered(t *testing.T) {
	got := Multipliers()
	t.Logf("offered: %+v", got)
	if os.Getenv("KERNEL_BY_THE_MANUAL") != "" {
		if want := []Multiplier{{Tiles: true, by: byProcessor}, {by: byProcessor}}; !slices.Equal(got, want) {
			t.Fatalf("want %+v", want)
		}
	}
	if Level() == "avx512" && len(got) < len(instructions()) {
		t.Skipf("the probe refuses some of this processor's %+v", instructions())
	}
	for _, level := range Levels() {
		if level != "avx512" {
			defer use(t, Level())
			if use(t, level); len(Multipliers()) > 0 {
				t.Errorf("the level %s uses instructions beyond it", level)
			}
		}
	}
}

func TestBF16Rounding(t *testing.T) {
	var first, second, want []float32
	cases := [][2]uint32{
		{0x3f807fff, 0x3f80}, {0x3f808001, 0x3f81},
		{0x3f808000, 0x3f80}, {0xbf818000, 0xbf82}, // ties go to even
		{0x3fffffff, 0x4000}, {0x7f7fffff, 0x7f80}, {0xff800000, 0xff80},
		{0x007fffff, 0x0000}, {0x80000001, 0x8000}, {0x00800000, 0x0080},
		{0x7f800001, 0x7fc0}, {0x7fffffff, 0x7fff}, {0xffffffff, 0xffff}, // a NaN stays one
	}
	for i := range len(cases) * Lanes {
		a, b := cases[i%len(cases)], cases[i/Lanes]
		first, second = append(first, math.Float32frombits(a[0])), append(second, math.Float32frombits(b[0]))
		want = append(want, math.Float32frombits(a[1]<<16|b[1]))
	}
	for _, m := range multipliers() {
		got, check := fenced(len(want))
		m.pair(got, first, second)
		check(t)
		for i := range want {
			if g, w := math.Float32bits(got[i]), math.Float32bits(want[i]); g != w {
				t.Fatalf("%+v makes %08x of %08x and %08x, want %08x", m, g, math.Float32bits(first[i]), math.Float32bits(second[i]), w)
			}
		}
	}
}

// TestBF16Sums holds the twins and the emulation to sums worked out from the manual.
func TestBF16Sums(t *testing.T) {
	for _, c := range []struct {
		name               string
		start              float32
		x, w               [4]float32
		byPairs, withTiles float32
	}{
		{"one chain, or two from zero", 0, [4]float32{0x1p24, 1, -0x1p24, 2}, [4]float32{1, 1, 1, 1}, 2, 3},
		{"the first of a pair first", -0x1p24, [4]float32{0x1p24, 0.25}, [4]float32{1, 1}, 0.25, 0},
		{"a subnormal start", 0x1p-127, [4]float32{0x1p-126}, [4]float32{1}, 0x1p-126, 0x1p-126},
		{"a subnormal product", 0x1p-126, [4]float32{0x1p-126}, [4]float32{0.5}, 0x1.8p-126, 0x1p-126},
		{"rounded up to a normal sum", 0x1p-126, [4]float32{0x1p-126}, [4]float32{-0x1p-25}, 0x1p-126, 0x1p-126},
		{"just below that", 0x1p-126, [4]float32{0x1p-126}, [4]float32{-0x1.8p-25}, 0, 0x1p-126},
	} {
		for m, want := range map[Multiplier]float32{{}: c.byPairs, Emulation(): c.byPairs, {Tiles: true}: c.withTiles} {
			taps := []int32{0}
			conv := m.NewConv(ConvGeometry{Cin: 4, Cout: 4, Taps: taps, Rows: 1, Cols: 1, XChan: Lanes, DstChan: Lanes})
			x, w, dst := make([]float32, 4*Lanes), make([]float32, 8), make([]float32, 4*Lanes)
			for i, v := range c.x {
				x[i*Lanes] = v
			}
			PackPairs(w, slices.Repeat(c.w[:], 4), 4, 4, taps, 1, false)
			conv.Run(dst, x, w, slices.Repeat([]float32{c.start}, 4), make([]float32, conv.ScratchLen()), false)
			if math.Float32bits(dst[0]) != math.Float32bits(want) {
				t.Errorf("%s: %+v gives %g, want %g", c.name, m, dst[0], want)
			}
		}
	}
}

func TestBF16Probe(t *testing.T) {
	p := newProbe()
	for _, m := range []Multiplier{{}, {Tiles: true}} {
		if got, ok := p.admit(m, p.run(m)); !ok || got != m {
			t.Errorf("the twin %+v is taken as %+v, %t", m, got, ok)
		}
		other := p.run(Multiplier{Tiles: !m.Tiles})
		marked, ok := p.admit(m, other)
		if !ok || marked.Fingerprint == "" {
			t.Errorf("%+v with sums in another order is taken as %+v, %t", m, marked, ok)
		}
		other[1] = math.SmallestNonzeroFloat32 + other[1]*(1+0x1p-23)
		if again, ok := p.admit(m, other); !ok || again.Fingerprint == marked.Fingerprint {
			t.Errorf("%+v with yet other bits is taken as %+v, %t", m, again, ok)
		}
		for name, spoil := range map[string]func(sums []float32){
			"sums in bfloat16": func(sums []float32) { copy(sums, rounded(sums)) },
			"a NaN that leaks": func(sums []float32) { sums[7] = sums[2] },
			"a lost NaN":       func(sums []float32) { sums[2] = 0 },
		} {
			sums := p.run(m)
			spoil(sums)
			if _, ok := p.admit(m, sums); ok {
				t.Errorf("%+v with %s is admitted", m, name)
			}
		}
	}
}

// TestBF16AmongGoroutines: what the kernels set in a thread, tiles or MXCSR, survives the
// runtime's signals and is gone when other code runs.
func TestBF16AmongGoroutines(t *testing.T) {
	c := convCase{cin: 32, cout: 32, kernel: 1, stride: 1, rows: 2, cols: 3}
	for _, m := range multipliers() {
		if m.by == byTwin {
			continue
		}
		run, want := c.pairs(m, 1, wide)
		run()
		var wg sync.WaitGroup
		for range 4 {
			run, got := c.pairs(m, 1, wide)
			wg.Go(func() {
				for i := range 50 {
					run()
					if !slices.Equal(got.row(31, 1), want.row(31, 1)) {
						t.Errorf("%+v gives other sums in run %d", m, i)
						return
					}
					if math.Float32bits(math.Float32frombits(uint32(i+1))*2) == 0 {
						t.Errorf("%+v leaves subnormal numbers flushed", m)
						return
					}
				}
			})
		}
		runtime.GC() // stops the others by signals
		wg.Wait()
	}
}

func TestBF16Misuse(t *testing.T) {
	var m Multiplier
	g := ConvGeometry{Cin: 2, Cout: 4, Taps: []int32{0}, Rows: 1, Cols: 1, XChan: Lanes, DstChan: Lanes}
	s := ProductSpec{A: []int32{0}, DstO: []int32{0}, B: []int32{0}, DstT: []int32{0}, Rows: 2, Cols: 1, ARow: Lanes, BRow: Lanes}
	conv, product, room, short := m.NewConv(g), m.NewProduct(&s), make([]float32, 8*Lanes), make([]float32, 1)
	odd, before, between := g, g, s
	odd.Cin, before.XBase, between.ARow = 3, -Lanes, 1
	for i, misuse := range []func(){
		func() { m.NewConv(odd) },
		func() { m.NewConv(before) },
		func() { m.NewProduct(&between) },
		func() { Multiplier{Tiles: true}.NewProduct(&s) },
		func() { conv.Run(short, room, room, nil, room, false) },
		func() { conv.Run(room, room[:Lanes], room, nil, room, false) },
		func() { conv.Run(room, room, short, nil, room, false) },
		func() { conv.Run(room, room, room, short, room, false) },
		func() { conv.Run(room, room, room, nil, short, false) },
		func() { conv.Run(room, room, room, room, room, true) },
		func() { product.Run(short, room, room, room, false) },
		func() { product.Run(room, room, room[:Lanes], room, false) },
		func() { product.Run(room, room, room, short, false) },
	} {
		func() {
			defer func() {
				if r := fmt.Sprint(recover()); !strings.HasPrefix(r, "kernel: ") {
					t.Errorf("misuse %d ends with %s", i, r)
				}
			}()
			misuse()
		}()
	}
}
