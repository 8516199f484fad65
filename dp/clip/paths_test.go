package clip

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// A path is one way to an example's contribution.
type path struct {
	name          string
	sides, copies bool // whether it takes side coordinates, and several copies
	contribution  func(g []float32, copies int, loss float64, m plan.Mechanism) []int32
}

func (p path) takes(copies int, m plan.Mechanism) bool {
	return (p.sides || m.Dim == m.GradientDim()) && (p.copies || copies == 1)
}

// eachPath runs a test on the reference and on all functions that make private sums.
func eachPath(t *testing.T, test func(*testing.T, path)) {
	for _, p := range []path{
		{"Contribution", true, true, func(g []float32, copies int, loss float64, m plan.Mechanism) []int32 {
			v, ok := Contribution(g, copies, loss, m)
			if !ok && !isZero(v) {
				t.Errorf("a refused gradient contributes %v", v)
			}
			return v
		}},
		{"AddGradients", true, true, onDevice(t)},
		{"AddMeans", false, true, func(g []float32, copies int, _ float64, m plan.Mechanism) []int32 {
			sum := make([]int32, m.Dim)
			must(t, AddMeans(sum, []uint32{0}, m, func(_ uint32, dst *Vector) (int, error) {
				return copies, inTwoBlocks(dst, g)
			}))
			return sum
		}},
		{"AddVectors", false, false, func(g []float32, _ int, _ float64, m plan.Mechanism) []int32 {
			sum := make([]int32, m.Dim)
			must(t, AddVectors(sum, []uint32{0}, m, func(_ uint32, dst *Vector) error {
				return inTwoBlocks(dst, g)
			}))
			return sum
		}},
	} {
		t.Run(p.name, func(t *testing.T) { test(t, p) })
	}
}

// inTwoBlocks writes them out of order, and asks for one of them twice.
func inTwoBlocks(dst *Vector, g []float32) error {
	n := len(g)
	copy(dst.Block(n/3, n), g[n/3:])
	copy(dst.Block(0, n/3), g)
	dst.Block(n/3, n)
	return nil
}

// onDevice gives a lane of the CPU the gradient g, as that of (w·g + ½)² at w = 0. The next lane has it too, and must not count.
func onDevice(t *testing.T) func([]float32, int, float64, plan.Mechanism) []int32 {
	streams := map[int]device.Stream{}
	return func(g []float32, copies int, loss float64, m plan.Mechanism) []int32 {
		dev, s := cpu.New(), streams[len(g)]
		if s == nil {
			b, one := device.NewBuilder(), device.Shape{C: 1, H: 1, W: 1}
			y := b.Linear(b.Input("g", device.Shape{C: len(g), H: 1, W: 1}), b.Param("w", true, 1, len(g)), device.NoParam)
			list, err := b.Gradient(b.MSE(y, b.Input("target", one), b.Input("weight", one)), device.PerExample)
			must(t, err)
			e, err := dev.Compile(list)
			must(t, err)
			must(t, e.SetTrainable(make([]float32, len(g))))
			s, err = e.NewStream()
			must(t, err)
			streams[len(g)] = s
		}
		for lane := range 2 {
			must(t, errors.Join(s.SetInput("g", lane, g), s.SetInput("target", lane, []float32{-0.5}), s.SetInput("weight", lane, []float32{1})))
		}
		s.ZeroGradient()
		must(t, s.Run())
		sum, losses := make([]int32, m.Dim), make([]float64, dev.Lanes())
		if losses[0] = loss * float64(copies); math.IsInf(losses[0], 0) {
			losses[0] = loss // far beyond the bound either way
		}
		must(t, AddGradients(sum, s, 1, losses, copies, 0, m))
		return sum
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func isZero[T comparable](v []T) bool { return slices.Equal(v, make([]T, len(v))) }

// The reference of all paths refuses what a faulty clipper would give.
func TestWrongContributionsAreRefused(t *testing.T) {
	g, m := []float32{3, -4, 12, 0.001}, mechanism(t, 4, 1)
	right, _ := Contribution(g, 1, 0, m)
	must(t, exact(g, 1, 0, m, right))
	half := m
	half.Dim = 2
	first, _ := Contribution(g[:2], 1, 0, half)
	second, _ := Contribution(g[2:], 1, 0, half)
	twoCopies, _ := Contribution(g, 26, 0, m)
	for name, v := range map[string][]int32{
		"each block clipped by itself": slices.Concat(first, second),
		"divided by too many copies":   twoCopies,
		"two units off":                {right[0], right[1], right[2], right[3] - 2},
		"nothing":                      make([]int32, 4),
	} {
		if exact(g, 1, 0, m, v) == nil {
			t.Errorf("%s: %v passes for %v", name, v, right)
		}
	}
}

// A sum is that of its units alone, whichever blocks they touch and whatever the one before held.
// No buffer keeps anything of them, however it ends.
func TestBlocksKeepUnitsApart(t *testing.T) {
	m := mechanism(t, 90, 1)
	for _, odd := range []float64{0.3, 1e9, math.Inf(1), math.NaN()} {
		for _, end := range []string{"done", "error", "panic"} {
			write := func(unit uint32, dst *Vector) error {
				from, to := 18*int(unit), 18*int(unit+1)
				for i := from; i < to; i++ {
					dst.Block(from, to)[i-from] = float32(math.Sin(float64(i)))
				}
				switch {
				case unit == 0:
					dst.Block(72, 90)[8] = float32(odd)
				case unit == 3 && end == "error":
					return errors.New(end)
				case unit == 3 && end == "panic":
					panic(end)
				}
				return nil
			}
			for name, add := range map[string]func(*blocks, []int32, []uint32) error{
				"means": func(b *blocks, sum []int32, units []uint32) error {
					return b.addMeans(sum, units, func(unit uint32, dst *Vector) (int, error) {
						return 2, write(unit, dst)
					})
				},
				"vectors": func(b *blocks, sum []int32, units []uint32) error { return b.addVectors(sum, units, write) },
			} {
				want, got, b := make([]int32, m.Dim), make([]int32, m.Dim), newBlocks(m)
				for _, unit := range []uint32{0, 4, 1} {
					must(t, add(newBlocks(m), want, []uint32{unit}))
				}
				err := func() (err error) {
					defer func() {
						if p := recover(); p != nil {
							err = fmt.Errorf("%v", p)
						}
					}()
					return add(b, got, []uint32{0, 4, 1, 3})
				}()
				if (err == nil) != (end == "done") || isZero(want) || !slices.Equal(got[:54], want[:54]) || !slices.Equal(got[72:], want[72:]) {
					t.Errorf("%s with %v, %s: the sum is %v (%v), want %v", name, odd, end, got, err, want)
				}
				if !isZero(b.unit.values) || !isZero(b.packed) || !isZero(b.rounded) || !isZero(b.unit.blocks[:cap(b.unit.blocks)]) {
					t.Errorf("%s with %v, %s: the buffers keep %v", name, odd, end, b)
				}
			}
		}
	}
}

// Whatever a unit writes, in blocks that overlap or beyond their ends, it moves the sum by at most Δ.
func TestNoWriteReachesAnotherUnit(t *testing.T) {
	m := mechanism(t, 90, 1)
	write := func(unit uint32, dst *Vector) error {
		if unit > 0 {
			dst.Block(30, 60)[0] = -5
			return nil
		}
		own := dst.Block(0, 30)
		own = own[:cap(own)]
		for i := range own {
			own[i] = 100
		}
		dst.Block(10, 40)[29]++
		dst.Block(0, 90)[89]++
		return nil
	}
	with, without := make([]int32, m.Dim), make([]int32, m.Dim)
	must(t, AddVectors(with, []uint32{0, 1, 2}, m, write))
	must(t, AddVectors(without, []uint32{1, 2}, m, write))
	for i := range with {
		with[i] -= without[i]
	}
	if with[89] == 0 || with[30] != 0 || !Within(with, m.DeltaSq()) {
		t.Errorf("the unit moves the sum by %v", with)
	}
}
