// Package conformance holds every device to one float64 reference and to the
// promises that differential privacy rests on. A device's tests call [Run].
package conformance

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

// Tolerances are how far a device may be from the reference, relative to the largest
// element of the tensor compared (at least 1).
type Tolerances struct {
	Forward  float64
	Gradient float64 // sums of products of such values
	// Summed is by how much more than by its order the summed gradient may differ from the
	// sum of the examples', where the two round different factors.
	Summed float64
}

// Float32 is for devices that compute in float32. A chain of n random terms is off by
// about √n·2⁻²⁴; the test networks stay below n = 2000 in a sum and a few sums in a
// row, which is 1e-5. A mistake in an index or a sign is off by order 1.
var Float32 = Tolerances{Forward: 3e-5, Gradient: 1e-4}

// BFloat16 is for devices that store images in bfloat16, whose numbers are off by up
// to 2⁻⁹, weights among them, which err alike at every pixel of a sum. The bars are by
// measurement: the worst of the suite are 0.032 forward and 0.051 in gradients.
var BFloat16 = Tolerances{Forward: 0.05, Gradient: 0.08}

// Int16 is for devices that store float32 and round the factors of some products to 16-bit integers.
var Int16 = Tolerances{Forward: 0.04, Gradient: 0.01, Summed: 0.001}

// summedTolerance is for the same numbers added in another order, which every device
// does in float32.
const summedTolerance = 1e-5

// Poisoner is a stream that can fill all its memory with NaN, but for what a
// Run is allowed to read before writing.
type Poisoner interface{ Poison() }

// A Case is a small network: Build makes it, names its outputs and returns its
// loss, or [device.NoValue].
type Case struct {
	Name  string
	Build func(n Net) device.Value
}

// A Float32Case checks steering, augmentation or the optimizer, which are held to [Float32] on every device. The
// tolerances count only where another op takes part.
type Float32Case struct {
	Name  string
	Check func(t T, dev device.Device, within Tolerances)
}

// Float32Cases has each of them at odd shapes.
func Float32Cases() []Float32Case {
	return slices.Concat(textureCases(), cropCases(), matchCases(), updateCases(), warpCases(), blobCases(), cropMapCases(), weightedSumsCases(), optimizerCases())
}

// Run checks a device that computes in float32.
func Run(t *testing.T, dev device.Device) { RunWithin(t, dev, Float32) }

// RunWithin checks a device, and that its kind keeps its bits. All promises but those of accuracy are the same.
func RunWithin(t *testing.T, dev device.Device, within Tolerances) {
	t.Logf("device %s, %d lanes", dev.Kind(), dev.Lanes())
	cases := Cases()
	if strings.HasPrefix(dev.Kind(), "cuda-") {
		cases = append(cases, GPUCases()...)
	}
	for _, c := range cases {
		t.Run(c.Name, func(t *testing.T) { pinned(t, dev.Kind(), c.Name, func(t T) { Check(t, dev, c, within) }) })
	}
	for _, c := range Float32Cases() {
		t.Run(c.Name, func(t *testing.T) { pinned(t, dev.Kind(), c.Name, func(t T) { c.Check(t, dev, within) }) })
	}
}

// A T is what a check tells of. [testing.T] is one; a program that is no test has its
// own. Fatal and Fatalf do not return.
type T interface {
	Helper()
	Log(args ...any)
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// Check makes all comparisons of one case.
func Check(t T, dev device.Device, c Case, within Tolerances) {
	f := newFixture(t, dev, c)
	f.within = within
	f.forward(t)
	if f.loss == device.NoValue {
		return
	}
	s := f.gradients(t)
	f.againstDifferences(t, s)
	f.alone(t, s)
	f.shuffled(t, s)
	f.poisoned(t, s)
	f.repeated(t, s)
	f.summed(t, s)
	f.accumulated(t, s)
}

// example is the data of one lane.
type example struct {
	inputs map[string][]float32
	rows   map[string]int
}

// fixture is a case with data.
type fixture struct {
	c        Case
	dev      device.Device
	within   Tolerances
	builder  *device.Builder
	loss     device.Value
	list     *device.OpList // of outputs
	params   map[string][]float32
	examples []example
	wanted   []map[string][]float64 // the reference's outputs of each, once they have been compared
}

func newFixture(t T, dev device.Device, c Case) *fixture {
	t.Helper()
	f := &fixture{c: c, dev: dev, builder: device.NewBuilder(), params: map[string][]float32{}}
	f.loss = c.Build(f.builder)
	if f.loss != device.NoValue {
		f.builder.Output("loss", f.loss)
	}
	var err error
	f.list, err = f.builder.Forward()
	must(t, err)
	g := newGenerator(c.Name)
	for _, p := range f.list.Params() {
		f.params[p.Name] = g.parameter(p)
	}
	for range dev.Lanes() {
		f.examples = append(f.examples, g.example(f.builder, f.list))
	}
	return f
}

// compile makes a stream with parameters set and no example.
func (f *fixture) compile(t T, l *device.OpList) device.Stream {
	t.Helper()
	e, err := f.dev.Compile(l)
	must(t, err)
	for name, values := range f.params {
		must(t, e.SetParam(name, values))
	}
	s, err := e.NewStream()
	must(t, err)
	return s
}

func (f *fixture) set(t T, s device.Stream, lane int, e example) {
	t.Helper()
	for name, data := range e.inputs {
		must(t, s.SetInput(name, lane, data))
	}
	for name, row := range e.rows {
		must(t, s.SetIndex(name, lane, row))
	}
}

func (f *fixture) setAll(t T, s device.Stream) {
	t.Helper()
	for lane, e := range f.examples {
		f.set(t, s, lane, e)
	}
}

// evaluate computes an example in float64; params replaces the fixture's if it
// is not nil.
func (f *fixture) evaluate(e example, params map[string][]float64) (outputs map[string][]float64) {
	if params == nil {
		params = widen(f.params)
	}
	r := &reference{params: params, inputs: widen(e.inputs), rows: e.rows, outputs: map[string][]float64{}}
	if loss := f.c.Build(r); loss != device.NoValue {
		r.Output("loss", loss)
	}
	return r.outputs
}

func widen(m map[string][]float32) map[string][]float64 {
	out := map[string][]float64{}
	for name, values := range m {
		out[name] = widened(values)
	}
	return out
}

// forward compares every lane's outputs with the reference.
func (f *fixture) forward(t T) {
	t.Helper()
	f.compareOutputs(t, f.ran(t))
}

// ran is a stream that has run all examples, on poisoned memory if it can.
func (f *fixture) ran(t T) device.Stream {
	t.Helper()
	s := f.compile(t, f.list)
	f.setAll(t, s)
	poison(s)
	must(t, s.Run())
	return s
}

func (f *fixture) compareOutputs(t T, s device.Stream) {
	t.Helper()
	for _, e := range f.examples[len(f.wanted):] {
		f.wanted = append(f.wanted, f.evaluate(e, nil))
	}
	for lane, want := range f.wanted {
		for _, name := range slices.Sorted(maps.Keys(want)) { // the pinned hash depends on the order
			compare(t, fmt.Sprintf("output %q of lane %d", name, lane), f.output(t, s, name, lane), want[name], f.within.Forward)
		}
	}
}

func (f *fixture) output(t T, s device.Stream, name string, lane int) []float32 {
	t.Helper()
	for _, o := range f.list.Outputs {
		if o.Name == name {
			dst := make([]float32, f.builder.Shape(o.Value).Len())
			must(t, s.Output(name, lane, dst))
			return dst
		}
	}
	t.Fatalf("no output %q", name)
	return nil
}

// gradients runs the per-example list on all examples.
func (f *fixture) gradients(t T) device.Stream {
	t.Helper()
	s := f.perExample(t)
	f.setAll(t, s)
	must(t, s.Run())
	f.compareOutputs(t, s)
	return s
}

func (f *fixture) perExample(t T) device.Stream {
	t.Helper()
	l, err := f.builder.Gradient(f.loss, device.PerExample)
	must(t, err)
	return f.compile(t, l)
}

func (f *fixture) gradient(t T, s device.Stream, lane int) []float32 {
	t.Helper()
	dst := make([]float32, f.list.Trainable())
	must(t, s.Gradient(lane, dst))
	record(t, dst)
	return dst
}

// checkedCoordinates bounds the finite differences of a case and lane.
const checkedCoordinates = 48

// differences are kept by case, loss and coordinate, since a process checks several devices and precisions on the same.
var differences sync.Map

// againstDifferences compares gradients with central differences of the float64
// reference. At a step of 1e-5 these are off by about 1e-10.
func (f *fixture) againstDifferences(t T, s device.Stream) {
	t.Helper()
	const step = 1e-5
	for _, lane := range []int{0, f.dev.Lanes() - 1} {
		got := f.gradient(t, s, lane)
		scale := largest(got)
		params := widen(f.params)
		loss := func() float64 { return f.evaluate(f.examples[lane], params)["loss"][0] }
		at := loss()
		stride := max(1, len(got)/checkedCoordinates)
		for _, p := range f.list.Params() {
			if !p.Trainable {
				continue
			}
			values := params[p.Name]
			for i := range values {
				if (p.Offset+i)%stride != 0 && len(values) > 4 {
					continue
				}
				key := [...]any{f.c.Name, lane, at, p.Offset + i}
				known, ok := differences.Load(key)
				if !ok {
					v := values[i]
					values[i] = v + step
					above := loss()
					values[i] = v - step
					known = (above - loss()) / (2 * step)
					values[i] = v
					differences.Store(key, known)
				}
				want := known.(float64)
				if diff := math.Abs(float64(got[p.Offset+i]) - want); !(diff <= f.within.Gradient*max(scale, math.Abs(want), 1e-2)) {
					t.Fatalf("gradient of %q at %d, lane %d: %g, by differences %g (largest %g)", p.Name, i, lane, got[p.Offset+i], want, scale)
				}
			}
		}
	}
}

// alone: an example among NaN gives the same bits as among others, in any lane.
func (f *fixture) alone(t T, s device.Stream) {
	t.Helper()
	one := f.perExample(t)
	for _, at := range []struct{ from, to int }{{0, 0}, {1 % f.dev.Lanes(), f.dev.Lanes() - 1}} {
		for lane := range f.dev.Lanes() {
			f.set(t, one, lane, nan(f.examples[lane]))
		}
		f.set(t, one, at.to, f.examples[at.from])
		one.ZeroGradient()
		must(t, one.Run())
		f.same(t, "among NaN", one, at.to, s, at.from)
	}
}

// shuffled: examples give the same bits in other lanes.
func (f *fixture) shuffled(t T, s device.Stream) {
	t.Helper()
	other, n := f.perExample(t), f.dev.Lanes()
	place := func(lane int) int { return (lane*5 + 3) % n }
	for lane, e := range f.examples {
		f.set(t, other, place(lane), e)
	}
	must(t, other.Run())
	for lane := range n {
		f.same(t, "shuffled", other, place(lane), s, lane)
	}
}

// poisoned: what memory held before is of no influence.
func (f *fixture) poisoned(t T, s device.Stream) {
	t.Helper()
	other := f.perExample(t)
	p, ok := other.(Poisoner)
	if !ok {
		t.Log("not checked: the streams of this device cannot poison their memory")
		return
	}
	f.setAll(t, other)
	p.Poison()
	must(t, other.Run())
	for lane := range f.dev.Lanes() {
		f.same(t, "poisoned", other, lane, s, lane)
	}
	p.Poison()
	other.ZeroGradient()
	must(t, other.Run())
	for lane := range f.dev.Lanes() {
		f.same(t, "poisoned and run again", other, lane, s, lane)
	}
}

// same compares an example's outputs, gradient, norm and integers bit for bit.
func (f *fixture) same(t T, what string, got device.Stream, lane int, want device.Stream, wantLane int) {
	t.Helper()
	for _, o := range f.list.Outputs {
		equalBits(t, fmt.Sprintf("%s: output %q", what, o.Name), f.output(t, got, o.Name, lane), f.output(t, want, o.Name, wantLane))
	}
	equalBits(t, what+": gradient", f.gradient(t, got, lane), f.gradient(t, want, wantLane))
	if g, w := f.norms(t, got)[lane], f.norms(t, want)[wantLane]; math.Float64bits(g) != math.Float64bits(w) {
		t.Fatalf("%s: squared norm %g, want %g", what, g, w)
	}
	g, w := f.integers(t, got, lane), f.integers(t, want, wantLane)
	for i := range g {
		if g[i] != w[i] {
			t.Fatalf("%s: integer %d is %d, want %d", what, i, g[i], w[i])
		}
	}
}

func (f *fixture) norms(t T, s device.Stream) []float64 {
	t.Helper()
	dst := make([]float64, f.dev.Lanes())
	must(t, s.SquaredNorms(dst))
	return dst
}

// gridScale maps the gradients of the test networks to some thousands.
const gridScale = 4096

// integers returns one lane's contribution.
func (f *fixture) integers(t T, s device.Stream, lane int) []int32 {
	t.Helper()
	scale := make([]float64, f.dev.Lanes())
	scale[lane] = gridScale
	sum := make([]int32, f.list.Trainable())
	kept := make([]bool, f.dev.Lanes())
	must(t, s.Accumulate(f.dev.Lanes(), scale, math.MaxUint64, sum, kept))
	for l, k := range kept {
		if k && l != lane {
			t.Fatalf("lane %d of scale 0 is said to contribute", l)
		}
	}
	return sum
}

// repeated: a second Run adds to the gradient, and ZeroGradient starts anew.
func (f *fixture) repeated(t T, s device.Stream) {
	t.Helper()
	other := f.perExample(t)
	f.setAll(t, other)
	must(t, other.Run())
	must(t, other.Run())
	for lane := range f.dev.Lanes() {
		once, twice := f.gradient(t, s, lane), f.gradient(t, other, lane)
		want := make([]float64, len(once))
		for i, g := range once {
			want[i] = 2 * float64(g)
		}
		compare(t, "gradient of two runs", twice, want, summedTolerance)
	}
	other.ZeroGradient()
	must(t, other.Run())
	f.same(t, "after ZeroGradient", other, 0, s, 0)
}

// summed: the list of the summed gradient agrees with the lanes, unused ones
// having weight 0, and adds up over runs and to its destination.
func (f *fixture) summed(t T, s device.Stream) {
	t.Helper()
	l, err := f.builder.Gradient(f.loss, device.Summed)
	must(t, err)
	other := f.compile(t, l)
	f.setAll(t, other)
	poison(other)
	must(t, other.Run())
	must(t, other.Run())
	f.compareOutputs(t, other)
	want := make([]float64, l.Trainable())
	size := 0.0
	for lane := range f.dev.Lanes() {
		g := f.gradient(t, s, lane)
		size = max(size, largest(g))
		for i, v := range g {
			want[i] += 2 * float64(v)
		}
	}
	got := make([]float32, l.Trainable())
	for i := range want {
		got[i] = 1
		want[i]++
	}
	must(t, other.AddGradient(got))
	for i, w := range want {
		if d := math.Abs(float64(got[i]) - w); !(d <= (summedTolerance+f.within.Summed)*max(1, size*float64(2*f.dev.Lanes()))) {
			t.Fatalf("summed gradient %d: %g, the lanes give %g", i, got[i], w)
		}
	}
}

// accumulated compares the integers with their definition, in each way that a
// lane can be left out.
func (f *fixture) accumulated(t T, s device.Stream) {
	t.Helper()
	n := f.dev.Lanes()
	scale := make([]float64, n)
	for lane := range scale {
		scale[lane] = gridScale / float64(lane+1)
	}
	contribution := make([][]int32, n)
	squares := make([]uint64, n)
	var limit uint64
	for lane := range n {
		contribution[lane] = make([]int32, f.list.Trainable())
		for i, g := range f.gradient(t, s, lane) {
			v := int32(math.RoundToEven(float64(g) * scale[lane]))
			contribution[lane][i] = v
			squares[lane] += uint64(int64(v) * int64(v))
		}
		limit = max(limit, squares[lane]) // the largest is still in
	}
	// All lanes once, of which the next calls with fewer must have nothing left.
	must(t, s.Accumulate(n, scale, math.MaxUint64, make([]int32, f.list.Trainable()), make([]bool, n)))
	for _, refuse := range []bool{false, true} {
		if refuse && limit == 0 {
			break
		}
		lim := limit
		if refuse {
			lim-- // and now it is out
		}
		used := n - 1
		want, got := make([]int32, f.list.Trainable()), make([]int32, f.list.Trainable())
		for i := range want {
			want[i], got[i] = math.MaxInt32-5, math.MaxInt32-5 // the sums wrap
		}
		for lane := range used {
			if squares[lane] > lim {
				continue
			}
			for i, v := range contribution[lane] {
				want[i] += v
			}
		}
		kept := make([]bool, n)
		for lane := range kept {
			kept[lane] = lane%2 == 0 // as an earlier call left it
		}
		must(t, s.Accumulate(used, scale[:used], lim, got, kept))
		for lane, k := range kept {
			if want := squares[lane] <= lim; lane < used && k != want {
				t.Fatalf("lane %d is said to contribute: %v, want %v", lane, k, want)
			}
			if lane >= used && k != (lane%2 == 0) {
				t.Fatalf("lane %d was not asked for and got an answer", lane)
			}
		}
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("sum of integers at %d: %d, want %d", i, got[i], want[i])
			}
		}
	}
}

func nan(e example) example {
	out := example{map[string][]float32{}, e.rows}
	for name, data := range e.inputs {
		out.inputs[name] = slices.Repeat([]float32{float32(math.NaN())}, len(data))
	}
	return out
}

func must(t T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func largest(v []float32) float64 {
	m := 0.0
	for _, x := range v {
		m = max(m, math.Abs(float64(x)))
	}
	return m
}

// compare fails if got is further than tolerance from want, relative to the
// largest of want and 1.
func compare(t T, what string, got []float32, want []float64, tolerance float64) {
	t.Helper()
	record(t, got)
	scale := 1.0
	for _, w := range want {
		scale = max(scale, math.Abs(w))
	}
	for i, w := range want {
		if d := math.Abs(float64(got[i]) - w); !(d <= tolerance*scale) {
			t.Fatalf("%s: element %d is %g, want %g (scale %g)", what, i, got[i], w, scale)
		}
	}
}

func equalBits(t T, what string, got, want []float32) {
	t.Helper()
	for i := range want {
		if math.Float32bits(got[i]) != math.Float32bits(want[i]) {
			t.Fatalf("%s: element %d is %g, want exactly %g", what, i, got[i], want[i])
		}
	}
}
