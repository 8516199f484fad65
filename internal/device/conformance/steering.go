package conformance

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/device/texture"
)

var number = device.Shape{C: 1, H: 1, W: 1}

// imageNet has the steering ops that have a gradient, and that see private images.
type imageNet interface {
	Net
	Texture(x device.Value, p *texture.Pyramid, whitening device.ParamID) device.Value
	Crop(x, box device.Value, height, width int) device.Value
}

// An imageCase is a function of an image.
type imageCase struct {
	name  string
	shape device.Shape
	build func(n imageNet, x device.Value) device.Value
	// prepare replaces the random numbers that the ops cannot take.
	prepare func(f *fixture, g generator)
	// blocks of the result are compared one by one, so that no large one hides the error of a small one.
	blocks []texture.Block
	mixed  bool // other ops round its images
}

func textureCases() (cases []Float32Case) {
	for _, c := range []struct {
		shape     device.Shape
		thumbnail [2]int
		depth     texture.Depth
		twice     bool // the second gradient adds to the first
	}{
		{device.Shape{C: 3, H: 9, W: 11}, [2]int{9, 11}, texture.Depth{Levels: 3, Mapped: 2}, false},
		{device.Shape{C: 1, H: 13, W: 18}, [2]int{4, 5}, texture.Depth{Levels: 2, Mapped: 1}, false},
		{device.Shape{C: 1, H: 2, W: 3}, [2]int{2, 3}, texture.Depth{Levels: 2, Mapped: 2}, true}, // smaller than a filter
		{device.Shape{C: 3, H: 33, W: 35}, [2]int{33, 35}, texture.Depth{Levels: 1}, false},       // a GPU sums it in parts
	} {
		weights, biases := texture.Filters(c.shape.C)
		p := texture.New(c.shape.C, [2]int{c.shape.H, c.shape.W}, c.thumbnail, c.depth, weights, biases)
		cases = append(cases, imageCase{
			name: fmt.Sprintf("texture %d levels", len(p.Levels)), shape: c.shape, blocks: p.Blocks,
			build: func(n imageNet, x device.Value) device.Value {
				whitening := n.Param("whitening", false, len(p.Levels), texture.WhiteningSize)
				if c.twice {
					return n.Add(n.Texture(x, p, whitening), n.Texture(x, p, whitening))
				}
				return n.Texture(x, p, whitening)
			},
			prepare: func(f *fixture, g generator) {
				for i, l := range p.Levels {
					copy(f.params["whitening"][i*texture.WhiteningSize:], linalg.Unpack(g.normal(linalg.Triangle(l.Channels), 0.2), l.Channels))
				}
			},
		}.float32Case())
	}
	return cases
}

func cropCases() (cases []Float32Case) {
	// All of the image, a part, a few pixels, and a box that reaches beyond the image.
	boxes := [][]float32{{0.13, 0.3, 0.8, 0.55}, {0, 0, 1, 1}, {0.61, 0.07, 0.11, 0.2}, {-0.2, 0.52, 0.9, 1.3}}
	for _, c := range []struct {
		name          string
		shape         device.Shape
		height, width int
		mixed         bool
	}{
		{"crop enlarged", device.Shape{C: 3, H: 5, W: 7}, 19, 14, false},
		{"crop reduced", device.Shape{C: 1, H: 23, W: 30}, 4, 7, false},
		{"crop of a row", device.Shape{C: 3, H: 1, W: 9}, 3, 1, false},
		{"crops added", device.Shape{C: 3, H: 11, W: 6}, 7, 9, true},
	} {
		cases = append(cases, imageCase{
			name: c.name, shape: c.shape, mixed: c.mixed, blocks: []texture.Block{{To: c.shape.C * c.height * c.width}},
			build: func(n imageNet, x device.Value) device.Value {
				crop := func(box string) device.Value {
					return n.Crop(x, n.Input(box, device.Shape{C: 4, H: 1, W: 1}), c.height, c.width)
				}
				if c.mixed {
					return n.Add(crop("box"), crop("second box"))
				}
				return crop("box")
			},
			prepare: func(f *fixture, _ generator) {
				for lane, e := range f.examples {
					copy(e.inputs["box"], boxes[lane%len(boxes)])
					copy(e.inputs["second box"], boxes[(lane+1)%len(boxes)])
				}
			},
		}.float32Case())
	}
	return cases
}

func (c imageCase) float32Case() Float32Case {
	name := fmt.Sprintf("%s %dx%dx%d", c.name, c.shape.C, c.shape.H, c.shape.W)
	return Float32Case{name, func(t T, dev device.Device, within Tolerances) {
		f := newFixture(t, dev, Case{name, func(n Net) device.Value {
			x := n.Input("x", c.shape)
			y := c.build(n.(imageNet), x)
			n.Output("y", y)
			if b, ok := n.(*device.Builder); ok {
				b.Output("dx", b.Pullback(y, b.Input("dy", b.Shape(y)), x))
			}
			return device.NoValue
		}})
		if f.within = Float32; c.mixed {
			f.within = within
		}
		g := newGenerator(name + " prepared")
		c.prepare(f, g)
		s := f.ran(t)
		for lane, e := range f.examples {
			got, want := f.output(t, s, "y", lane), f.evaluate(e, nil)["y"]
			for _, b := range c.blocks {
				compare(t, fmt.Sprintf("lane %d, from %d on", lane, b.From), got[b.From:b.To], want[b.From:b.To], f.within.Forward)
			}
		}
		f.outputsAlone(t, s)
		f.pullbackAgainstDifferences(t, s, g, c.blocks)
	}}
}

// outputsAlone: an example gives the same bits in another lane, among NaN, and after NaN was in its own lane and in all memory.
func (f *fixture) outputsAlone(t T, s device.Stream) {
	t.Helper()
	other, n := f.compile(t, f.list), f.dev.Lanes()
	for lane, e := range f.examples {
		f.set(t, other, lane, nan(e))
	}
	must(t, other.Run())
	for _, at := range []struct{ from, to int }{{0, n - 1}, {n - 1, 0}} {
		f.set(t, other, at.to, f.examples[at.from])
		poison(other)
		must(t, other.Run())
		for _, o := range f.list.Outputs {
			equalBits(t, fmt.Sprintf("among NaN: output %q", o.Name), f.output(t, other, o.Name, at.to), f.output(t, s, o.Name, at.from))
		}
	}
}

func poison(s device.Stream) {
	if p, ok := s.(Poisoner); ok {
		p.Poison()
	}
}

// pullbackAgainstDifferences gives each block of the first example's result a lane. It compares the gradients
// with the reference's slopes along random directions, and at two corners.
func (f *fixture) pullbackAgainstDifferences(t T, s device.Stream, g generator, blocks []texture.Block) {
	t.Helper()
	e := f.examples[0]
	inputs := widen(e.inputs)
	x, dy := inputs["x"], inputs["dy"]
	directions := [][]float64{unit(len(x), 0), unit(len(x), len(x)-1)}
	for range 4 {
		directions = append(directions, vector(len(x), func(int) float64 { return g.NormFloat64() / math.Sqrt(float64(len(x))) }))
	}
	var changes [][]float64
	for _, d := range directions {
		changes = append(changes, slopes(x, d, func(moved []float64) []float64 {
			inputs["x"] = moved
			r := &reference{params: widen(f.params), inputs: inputs, outputs: map[string][]float64{}}
			f.c.Build(r)
			return r.outputs["y"]
		}))
	}
	for group := range slices.Chunk(blocks, f.dev.Lanes()) {
		for lane, b := range group {
			f.set(t, s, lane, e)
			must(t, s.SetInput("dy", lane, slices.Concat(make([]float32, b.From), e.inputs["dy"][b.From:b.To], make([]float32, len(dy)-b.To))))
		}
		must(t, s.Run())
		for lane, b := range group {
			dx := f.output(t, s, "dx", lane)
			for i, d := range directions {
				got, want := dot(d, vector(len(dx), func(j int) float64 { return float64(dx[j]) })), dot(dy[b.From:b.To], changes[i][b.From:b.To])
				if !(math.Abs(got-want) <= f.within.Gradient*largest(dx)) {
					t.Fatalf("gradient of the results from %d on, along direction %d: %g, by differences %g (largest %g)", b.From, i, got, want, largest(dx))
				}
			}
		}
	}
}

// recorded is a fixture of ops that a [reference] does not have.
func recorded(t T, dev device.Device, name string, record func(b *device.Builder)) *fixture {
	t.Helper()
	return newFixture(t, dev, Case{name, func(n Net) device.Value {
		record(n.(*device.Builder))
		return device.NoValue
	}})
}

func matchCases() (cases []Float32Case) {
	skews := []device.Skew{{At: 0, Up: 2, Down: 0.1}, {At: 4, Up: 0.1, Down: 3}, {At: 4, Up: 0.5, Down: 0.7}}
	for _, c := range []struct {
		statistics, features int
		device.Matching
	}{
		{32, 32, device.Matching{Cohort: 2, Classifier: 3, Temperature: 2.3, Skews: skews}},
		{5, 37, device.Matching{Cohort: 3, Classifier: 0.8, Temperature: 0.2, Skews: skews}},
		{258, 260, device.Matching{Cohort: 1, Classifier: 1.2, Temperature: 1}},
		{7, 7, device.Matching{Cohort: 16, Classifier: 3, Temperature: 1}},
	} {
		name := fmt.Sprintf("match %d of %d in cohorts of %d", c.statistics, c.features, c.Cohort)
		cases = append(cases, Float32Case{name, func(t T, dev device.Device, _ Tolerances) {
			checkMatch(t, dev, name, c.statistics, c.features, c.Matching)
		}})
	}
	return cases
}

func checkMatch(t T, dev device.Device, name string, statistics, features int, m device.Matching) {
	const targets = 4
	known := []float32{1, 0, 1}
	f := recorded(t, dev, name, func(b *device.Builder) {
		m.Centre, m.Gains, m.Metric = b.Param("Centre", false, features), b.Param("Gains", false, features), b.Param("Metric", false, features)
		m.Pooled, m.Relevance, m.Known = b.Param("Pooled", false, features), b.Param("Relevance", false, features), b.Param("Known", false, len(known))
		m.Means, m.Weights = b.Param("Means", false, targets, features), b.Param("Weights", false, len(known), logistic.Inputs(features))
		b.Output("d", b.Match(b.Input("x", device.Shape{C: statistics, H: 1, W: 1}), b.Index("class", len(known)), b.Index("target", targets), m))
	})
	f.params["Known"], f.params["Weights"] = known, newGenerator(name).normal(len(f.params["Weights"]), 1)
	s, whole := f.compile(t, f.list), dev.Lanes()-dev.Lanes()%m.Cohort
	f.setAll(t, s)
	for run := range known { // so that even a single cohort has each class
		class := func(lane int) int { return (lane/m.Cohort + run) % len(known) }
		target := func(lane int) int { return (run*lane*lane/3 + 1) % targets } // one for all at first
		for lane := range dev.Lanes() {
			must(t, s.SetIndex("class", lane, class(lane)))
			must(t, s.SetIndex("target", lane, target(lane)))
		}
		poison(s)
		must(t, s.Run())
		for first := 0; first < whole; first += m.Cohort {
			lanes, statistics := map[int][]int{}, map[int][][]float64{} // by target
			for lane := first; lane < first+m.Cohort; lane++ {
				k := target(lane)
				lanes[k], statistics[k] = append(lanes[k], lane), append(statistics[k], widen(f.examples[lane].inputs)["x"])
			}
			for _, k := range slices.Sorted(maps.Keys(lanes)) {
				members := lanes[k]
				for i, want := range matched(m, widen(f.params), class(first), k, statistics[k]) {
					compare(t, fmt.Sprintf("lane %d in class %d", members[i], class(first)), f.output(t, s, "d", members[i]), want, Float32.Forward)
				}
			}
		}
		for lane := whole; lane < dev.Lanes(); lane++ {
			equalBits(t, "a lane beyond the cohorts", f.output(t, s, "d", lane), make([]float32, statistics))
		}
	}
}

func updateCases() (cases []Float32Case) {
	for _, shape := range []device.Shape{{C: 3, H: 7, W: 5}, {C: 1, H: 1, W: 6}, {C: 3, H: 9, W: 31}} {
		for _, c := range []struct {
			op    string
			check func(T, device.Device, string, device.Shape)
		}{{"momentum", checkMomentum}, {"step", checkStep}} {
			name := fmt.Sprintf("%s %dx%dx%d", c.op, shape.C, shape.H, shape.W)
			cases = append(cases, Float32Case{name, func(t T, dev device.Device, _ Tolerances) { c.check(t, dev, name, shape) }})
		}
	}
	return cases
}

func checkMomentum(t T, dev device.Device, name string, shape device.Shape) {
	m := device.Momentum{
		Decay: 0.8, Gain: 0.6,
		Smoothing: device.Smoothing{Blur: 0.45, ChromaBlur: 0.6, Chroma: 0.25, CoarseBlur: 2, Coarse: 1.5, Window: 1, Epsilon: 0.1, Masking: 2},
	}
	if shape.H == 1 {
		m.Coarse, m.Masking = 0, 0 // which a device may skip
	}
	f := recorded(t, dev, name, func(b *device.Builder) {
		m.Velocity, m.Variance = b.Input("velocity", shape), b.Input("variance", device.Shape{C: 1, H: shape.H, W: shape.W})
		m.G, m.X, m.Averaging = b.Input("gradient", shape), b.Input("image", shape), b.Input("averaging", number)
		b.Momentum(m)
		b.Output("velocity", m.Velocity)
		b.Output("variance", m.Variance)
	})
	for lane, e := range f.examples {
		e.inputs["averaging"][0] = 1 / float32(lane+1)
		for i, v := range e.inputs["variance"] {
			e.inputs["variance"][i] = v * v
		}
	}
	clear(f.examples[0].inputs["image"]) // a flat image's mask must not be 0/0
	f.evolve(t, "gradient", func(v map[string][]float64) {
		accelerate(m, v["velocity"], v["variance"], tensor{shape, v["gradient"]}, tensor{shape, v["image"]}, v["averaging"][0])
	})
}

func checkStep(t T, dev device.Device, name string, shape device.Shape) {
	f := recorded(t, dev, name, func(b *device.Builder) {
		x := b.Input("x", shape)
		b.Step(x, b.Input("velocity", shape), b.Input("rate", number))
		b.Output("x", x)
	})
	s := f.evolve(t, "rate", func(v map[string][]float64) {
		for i, velocity := range v["velocity"] {
			v["x"][i] = min(max(v["x"][i]+v["rate"][0]*velocity, -1), 1)
		}
	})
	must(t, s.SetInput("velocity", 0, nan(f.examples[0]).inputs["velocity"]))
	must(t, s.Run())
	if x := f.output(t, s, "x", 0)[0]; !math.IsNaN(float64(x)) {
		t.Fatalf("a step of NaN leads to %g", x)
	}
}

// evolve follows inputs that change in place through several Runs. They are outputs of the same names. One input is
// set anew before each Run, and halfway one lane starts again, which must leave the others as they are.
func (f *fixture) evolve(t T, changing string, advance func(inputs map[string][]float64)) device.Stream {
	t.Helper()
	const runs = 4
	s, g := f.compile(t, f.list), newGenerator(changing)
	states := make([]map[string][]float64, len(f.examples))
	for run := range runs {
		for lane, e := range f.examples {
			if run == 0 || run == runs/2 && lane == 1 {
				f.set(t, s, lane, e)
				states[lane] = widen(e.inputs)
			}
			values := g.normal(len(e.inputs[changing]), 0.5)
			must(t, s.SetInput(changing, lane, values))
			states[lane][changing] = vector(len(values), func(i int) float64 { return float64(values[i]) })
			advance(states[lane])
		}
		poison(s)
		must(t, s.Run())
		for lane, state := range states {
			for _, o := range f.list.Outputs {
				compare(t, fmt.Sprintf("%s of lane %d after run %d", o.Name, lane, run), f.output(t, s, o.Name, lane), state[o.Name], Float32.Forward)
			}
		}
	}
	return s
}
