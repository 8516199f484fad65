package cpu

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// wide builds networks of enough channels to be rewritten, which few of the suite's are.
type wide struct {
	conformance.Net
	n    int
	all  bool // is trained, or else adapters are
	rank int
}

const wideChannels = 16

func (w *wide) param(trainable bool, dims ...int) device.ParamID {
	w.n++
	return w.Param(fmt.Sprint(w.n), trainable, dims...)
}

func (w *wide) conv(x device.Value, k int, c device.Conv) device.Value {
	in := w.Shape(x).C
	y := w.Conv2D(x, w.param(w.all, wideChannels, in, k, k), w.param(w.all, wideChannels), c)
	if w.rank == 0 {
		return y
	}
	h := w.SiLU(w.Conv2D(x, w.param(true, w.rank, in, k, k), device.NoParam, c))
	return w.Add(y, w.Conv2D(h, w.param(true, wideChannels, w.rank, 1, 1), device.NoParam, device.Pad(0)))
}

func (w *wide) linear(x device.Value) device.Value {
	return w.Linear(x, w.param(w.all, wideChannels, w.Shape(x).C), w.param(w.all, wideChannels))
}

func (w *wide) norm(x device.Value, silu bool) device.Value {
	return w.GroupNorm(x, w.param(w.all, w.Shape(x).C), w.param(w.all, w.Shape(x).C), 4, 1e-5, silu)
}

func (w *wide) attend(x device.Value) device.Value {
	return w.linear(w.Attention(w.linear(x), w.linear(x), w.linear(x), 1))
}

func (w *wide) block(x, time device.Value) device.Value {
	h := w.conv(w.norm(x, true), 3, device.Pad(1))
	h = w.conv(w.norm(w.AddChannels(h, w.linear(time)), true), 3, device.Pad(1))
	if w.Shape(x).C != wideChannels {
		x = w.conv(x, 1, device.Pad(0))
	}
	return w.Add(x, h)
}

func (w *wide) inputs(s device.Shape) (x, time device.Value) {
	x = w.Linear(w.Input("image", s), w.param(true, wideChannels, s.C), device.NoParam)
	return x, w.Input("time", device.Shape{C: 2, H: 1, W: 1})
}

func (w *wide) loss(y device.Value) device.Value {
	w.Output("y", y)
	return w.MSE(y, w.Input("target", w.Shape(y)), w.Input("weight", device.Shape{C: 1, H: 1, W: 1}))
}

// unet is one level of a U-Net. Its attention goes by example on planes of 64 pixels.
func (w *wide) unet(rows, cols int) device.Value {
	x, time := w.inputs(device.Shape{C: 2, H: rows, W: cols})
	h := w.block(x, time)
	h = w.Add(h, w.attend(w.norm(h, false)))
	h = w.block(w.Concat(h, x), time)
	return w.loss(w.Linear(h, w.param(false, 4, wideChannels), device.NoParam))
}

func listOf(t *testing.T, mode device.GradMode, build func(conformance.Net) device.Value) *device.OpList {
	t.Helper()
	b := device.NewBuilder()
	l, err := b.Gradient(build(b), mode)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func rewrittenList(t *testing.T, mode device.GradMode) *device.OpList {
	return listOf(t, mode, func(n conformance.Net) device.Value {
		if mode == device.Summed {
			return (&wide{Net: n, all: true}).unet(14, 14)
		}
		return (&wide{Net: n, rank: 3}).unet(14, 14)
	})
}

// TestWhatIsRewritten is part of a kind's bits: what changes it needs a new kind.
func TestWhatIsRewritten(t *testing.T) {
	for mode, want := range map[device.GradMode]map[string]int{
		device.Summed:     {"tiledConvolution": 8, "tiledGradient": 4, "joinedBackward": 2, "Convolution": 7, "Add": 1},
		device.PerExample: {"tiledConvolution": 8, "Convolution": 13, "Add": 1},
	} {
		l := rewrittenList(t, mode)
		before := fmt.Sprint(l.Shapes, l.Ops)
		r, got := rewrite(l, float32Kind), map[string]int{}
		for _, op := range r.Ops {
			switch op.(type) {
			case *tiledConvolution, *tiledGradient, *joinedBackward, *device.Convolution, *device.Add, *device.AddChannels, *device.Concat, *device.SliceChannels:
				got[reflect.TypeOf(op).Elem().Name()]++
			}
		}
		if !maps.Equal(got, want) || len(r.joined) != 2 || len(r.parts) != 4 {
			t.Errorf("mode %d: %v with %d joined layers and %d parts, want %v", mode, got, len(r.joined), len(r.parts), want)
		}
		if fmt.Sprint(l.Shapes, l.Ops) != before || !reflect.DeepEqual(l, rewrittenList(t, mode)) {
			t.Errorf("mode %d: the caller's list has changed", mode)
		}
	}
}

func TestRewritingsConform(t *testing.T) {
	t.Parallel()
	for name, build := range map[string]func(w *wide) device.Value{
		"trained":            func(w *wide) device.Value { w.all = true; return w.unet(5, 4) },
		"adapted":            func(w *wide) device.Value { w.rank = 3; return w.unet(4, 7) },
		"by example":         func(w *wide) device.Value { w.all = true; return w.unet(8, 8) },
		"frozen, by example": func(w *wide) device.Value { return w.unet(4, 16) },
		"other paddings": func(w *wide) device.Value {
			w.all, w.rank = true, 2
			x, _ := w.inputs(device.Shape{C: 2, H: 7, W: 5})
			return w.loss(w.conv(w.conv(x, 3, device.Conv{Stride: 1, Left: 2, Bottom: 1}), 3, device.Pad(0)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			if strings.Contains(name, "by example") {
				testtier.Need(t, "takes seconds")
			}
			conformance.Check(t, New(), conformance.Case{Name: name, Build: func(n conformance.Net) device.Value { return build(&wide{Net: n}) }}, conformance.Float32)
		})
	}
}

// random draws ops on values drawn from those made so far, so that what a rewriting would take over
// is often read again, added to, or an output.
func (w *wide) random(seed uint64) device.Value {
	r := rand.New(rand.NewPCG(seed, 1))
	x, time := w.inputs(device.Shape{C: 2, H: 4, W: 5})
	values := []device.Value{x}
	recent := func() device.Value { return values[max(0, len(values)-1-r.IntN(5)/2)] }
	for range 12 {
		w.all, w.rank = r.IntN(2) == 0, 2*r.IntN(2)
		x, other := recent(), values[r.IntN(len(values))]
		switch r.IntN(9) {
		case 0, 1:
			x = w.conv(x, 3, device.Pad(1))
		case 2:
			x = w.Add(x, other)
		case 3:
			x = w.Add(other, w.conv(x, 3, device.Pad(1)))
		case 4:
			x = w.AddChannels(x, w.linear(time))
		case 5:
			x = w.conv(w.Concat(x, other), 3, device.Pad(1))
		case 6:
			h := w.norm(x, false)
			if x = w.attend(h); r.IntN(2) == 0 {
				values = append(values, h)
			}
		case 7:
			x = w.Add(w.Conv2D(other, w.param(true, wideChannels, wideChannels, 3, 3), device.NoParam, device.Pad(1)), x)
		default:
			x = w.linear(w.Concat(w.Concat(x, other), recent()))
		}
		values = append(values, x)
	}
	w.Output("between", values[1+r.IntN(len(values)-2)])
	return w.loss(w.Add(values[len(values)-1], w.SiLU(values[r.IntN(len(values)-1)])))
}

// literal is the processor without any rewriting.
type literal struct{ processor }

func (p literal) Compile(l *device.OpList) (device.Executable, error) {
	return p.compile(l, newRewriting(l))
}

// TestRandomRewritings compares with a processor that runs a list as it is, which is much faster than
// the reference.
func TestRandomRewritings(t *testing.T) {
	seeds := uint64(60)
	if testtier.Full(t) {
		seeds = 2000
	}
	for seed := range seeds {
		l := listOf(t, []device.GradMode{device.Summed, device.PerExample}[seed%2], func(n conformance.Net) device.Value { return (&wide{Net: n}).random(seed) })
		results := func(d device.Device) (all [][]float32) {
			s := readyStreamOn(t, d, l)
			s.Poison()
			if err := s.Run(); err != nil {
				t.Fatal(err)
			}
			for _, out := range l.Outputs {
				y := make([]float32, l.Shapes[out.Value].Len())
				if err := s.Output(out.Name, 7, y); err != nil {
					t.Fatal(err)
				}
				all = append(all, y)
			}
			if l.Mode == device.Summed {
				return append(all, s.Summed())
			}
			return append(all, s.gradient)
		}
		got := results(New())
		for i, want := range results(literal{processor{float32Kind}}) {
			bar := float32(conformance.Float32.Gradient) * max(slices.Max(want), -slices.Min(want))
			for j, v := range want {
				if d := got[i][j] - v; !(max(d, -d) <= bar) {
					t.Fatalf("seed %d: element %d of result %d is %g, want %g", seed, j, i, got[i][j], v)
				}
			}
		}
	}
}

// TestWeightsArePackedByAllThreads: with the bits of one.
func TestWeightsArePackedByAllThreads(t *testing.T) {
	net := &benchNet{Builder: device.NewBuilder(), width: 16, all: true}
	_, loss := net.build()
	l, err := net.Gradient(loss, device.Summed)
	if err != nil || l.Trainable() < 3*packedAlone {
		t.Fatalf("%d weights, %v", l.Trainable(), err)
	}
	flat := make([]float32, l.Trainable())
	for i := range flat {
		flat[i] = float32(i%17-8) / 50
	}
	packed := func(threads int) []float32 {
		e := readyStream(t, l).executable
		e.streams.Store(int32(threads))
		if err := e.SetTrainable(flat); err != nil {
			t.Fatal(err)
		}
		return e.store.data
	}
	if !slices.Equal(packed(1), packed(3)) {
		t.Error("three threads pack other weights")
	}
}
