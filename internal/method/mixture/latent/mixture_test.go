package latent

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/mat"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/method/mixture/pose"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

var (
	shape  = device.Shape{C: 3, H: 8, W: 8}
	random = draws.New(draws.SeedKey(1, "mixture test"))
)

// image i is of class i%2. Class 0 is smooth, and dark or light; class 1 has a fine texture of one colour.
func image(i int) []float32 {
	s, x := random.Stream(uint64(i), 0, draws.Start), make([]float32, shape.Len())
	level, area := 0.03*s.Normal(), shape.H*shape.W
	if i%2 == 0 {
		level += []float64{-0.6, 0.6, 0.6, 0.6}[s.Intn(4)]
	}
	for p := range area {
		texture := s.Normal() * []float64{0.01, 0.3}[i%2]
		for c, tint := range []float64{1, 0.5, 0} {
			x[c*area+p] = float32(level + tint*texture)
		}
	}
	return x
}

// fit passes the state through bytes in every round, as a cluster does.
func fit(t testing.TB, s Spec, n int, sigma float64) *Mixture {
	t.Helper()
	m := New(s, sigma)
	for round := range Rounds {
		worker, sum := New(s, 0), make([]float32, s.Dim())
		if err := worker.SetState(m.State()); err != nil {
			t.Fatal(err)
		}
		random.Stream(uint64(round), 0, draws.Noise).Normals(sum)
		linalg.Scale(sum, float32(sigma))
		for i := range n {
			worker.Contribute(clip.NewVector(sum), image(i), i%2)
		}
		if err := m.Update(round, sum); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

func meanAndDeviation(x []float32) (mean, deviation float64) {
	for _, v := range x {
		mean += float64(v) / float64(len(x))
	}
	for _, v := range x {
		deviation += math.Pow(float64(v)-mean, 2) / float64(len(x))
	}
	return mean, math.Sqrt(deviation)
}

func TestSamplesHaveTheClassesModesTexturesAndColours(t *testing.T) {
	testtier.Need(t, "judges the images of a frozen format")
	t.Parallel()
	const n, drawn = 3000, 400
	file, err := fit(t, Choose(shape, 2, 2, n, 1), n, 1).Encode()
	if err != nil {
		t.Fatal(err)
	}
	m, err := Decode(file)
	if err != nil {
		t.Fatal(err)
	}
	var light, between float64
	var texture [2][3]float64
	for i := range 2 * drawn {
		x := m.Sample(i%2, random.Stream(uint64(i), 0, draws.Mixture)).Values
		for c, plane := range slices.Collect(slices.Chunk(x, shape.H*shape.W)) {
			_, deviation := meanAndDeviation(plane)
			texture[i%2][c] += deviation / drawn
		}
		switch level, _ := meanAndDeviation(x); {
		case i%2 == 1:
		case math.Abs(level) < 0.4:
			between += 1.0 / drawn
		case level > 0:
			light += 1.0 / drawn
		}
	}
	// One Gaussian would put 40 % between the modes.
	if between > 0.02 || math.Abs(light-0.75) > 0.08 {
		t.Errorf("of class 0, %.2f are light and %.2f between the modes; want 0.75 and 0", light, between)
	}
	for class, want := range [2][3]float64{{0.01, 0.005, 0}, {0.3, 0.15, 0}} {
		for c := range want {
			if math.Abs(texture[class][c]-want[c]) > 0.1*want[0]+0.005 {
				t.Errorf("class %d has a texture of %.3f in its channels, want %v", class, texture[class], want)
				break
			}
		}
	}
}

// distance is the root mean square of the difference between two vectors.
func distance(a, b []float32) float64 {
	d := slices.Clone(a)
	linalg.AddScaled(d, -1, b)
	return float64(linalg.Sqrt(linalg.Dot(d, d) / float32(len(d))))
}

func TestGuideRestoresPaletteAndEdges(t *testing.T) {
	m := fit(t, Choose(shape, 2, 1, 300, 1), 300, 1)
	start := m.Sample(1, random.Stream(0, 0, draws.Mixture))
	estimate := slices.Clone(start.Values)
	for i := range estimate {
		estimate[i] = 0.6*estimate[i] + 0.2 // blurred and too light
	}
	before, _ := m.featuresOf(m.planesOf(estimate), pose.Affine{})
	start.Guide(estimate)
	after, _ := m.featuresOf(m.planesOf(estimate), pose.Affine{})
	for g, want := range map[int][]float32{edgeGroup: start.Edges, paletteGroup: start.Palette} {
		if from, to := distance(m.group(before, g), want), distance(m.group(after, g), want); to > from/2 {
			t.Errorf("group %d is %.3f from the start's features, and was %.3f", g, to, from)
		}
	}
}

func TestACensoredGaussianKeepsMeanAndVariance(t *testing.T) {
	z := make([]float32, 100_000)
	random.Stream(0, 4, draws.Noise).Normals(z)
	for _, want := range [][2]float32{{0, 0.1}, {0.3, 0.8}, {-0.9, 0.2}, {0.6, 0.65}} {
		gain, centre := uncensor(want[0], want[1])
		x := make([]float32, len(z))
		for i := range x {
			x[i] = min(max(centre+gain*want[1]*z[i], -1), 1)
		}
		if mean, deviation := meanAndDeviation(x); math.Abs(mean-float64(want[0])) > 0.01 || math.Abs(deviation/float64(want[1])-1) > 0.03 {
			t.Errorf("mean %.3f and deviation %.3f, want %v", mean, deviation, want)
		}
	}
}

// Two-tone images with a varying share of white give a Gaussian of greys.
func TestTwoTonesStayTwoTones(t *testing.T) {
	testtier.Need(t, "judges the images of a frozen format")
	t.Parallel()
	greys := func(latent bool) (share float64) {
		const n, drawn = 2000, 200
		s := Choose(device.Shape{C: 1, H: 8, W: 8}, 1, 1, n, 1)
		s.Latent = latent
		m := New(s, 0)
		for round := range Rounds {
			sum := make([]float32, s.Dim())
			for i := range n {
				x := slices.Repeat([]float32{-1}, 64)
				linalg.Fill(x[:4*(3+i%11)], 1)
				m.Contribute(clip.NewVector(sum), x, 0)
			}
			if err := m.Update(round, sum); err != nil {
				t.Fatal(err)
			}
		}
		for i := range drawn {
			for _, v := range m.Sample(0, random.Stream(uint64(i), 0, draws.Mixture)).Palette {
				if linalg.Abs(v) < 0.7 {
					share += 1.0 / drawn / maxQuantiles
				}
			}
		}
		return share
	}
	if bounded, plain := greys(false), greys(true); bounded > plain/2 {
		t.Errorf("%.2f of the palettes is grey, and %.2f without bounds", bounded, plain)
	}
}

// stripes are vertical in the left half of a plane, and the right half is flat.
func stripes(h, w int) (plane []float32) {
	for i := range h * w {
		plane = append(plane, []float32{0, 0.5}[i%w%2*(1-2*(i%w)/w)])
	}
	return plane
}

func TestEdgeAmplitudesAgainstTheirDefinition(t *testing.T) {
	const h, w, cells = 9, 19, 3
	plane := make([]float32, h*w)
	random.Stream(0, 0, draws.Start).Normals(plane)
	hat := func(i, n, cell int) float64 {
		return max(1-math.Abs(min(max((float64(i)+0.5)/float64(n)*cells-0.5, 0), cells-1)-float64(cell)), 0)
	}
	got := newGrid(h, w, cells).measure(plane)
	for i, amplitude := range got {
		var sum, mass float64
		for y := range h - 1 {
			for x := range w - 1 {
				a, b, c, d := plane[y*w+x], plane[y*w+x+1], plane[(y+1)*w+x], plane[(y+1)*w+x+1]
				weight := hat(y, h-1, i/cells%cells) * hat(x, w-1, i%cells)
				sum, mass = sum+weight*math.Abs(float64([]float32{d - c, d - b, d - a, c - b}[i/(cells*cells)])), mass+weight
			}
		}
		if want := math.Log(sum/mass + minEdge); math.Abs(float64(amplitude)-want) > 1e-5 {
			t.Fatalf("amplitude %d is %v, want %v", i, amplitude, want)
		}
	}
}

func TestMatchingTurnsNoiseIntoTheTargetsEdges(t *testing.T) {
	e := newEdges(Spec{Shape: [3]int{1, 16, 32}, Cells: 4})
	target, plane := e.appendFeatures(nil, stripes(16, 32)), make([]float32, 16*32)
	random.Stream(0, 0, draws.Start).Normals(plane)
	linalg.Scale(plane, 0.2)
	before := distance(e.appendFeatures(nil, plane), target)
	e.match(plane, target, 4*startSteps, true)
	if after := distance(e.appendFeatures(nil, plane), target); after > before/2 {
		t.Errorf("the amplitudes are %.2f from the target's, and were %.2f", after, before)
	}
}

func TestSharpeningAloneKeepsOutlines(t *testing.T) {
	e := newEdges(Spec{Shape: [3]int{1, 16, 32}, Cells: 4})
	flat := e.appendFeatures(nil, make([]float32, 16*32))
	for _, smooth := range []bool{false, true} {
		plane := stripes(16, 32)
		e.match(plane, flat, guideSteps, smooth)
		if changed := distance(plane, stripes(16, 32)) > 1e-4; changed != smooth {
			t.Errorf("smooth %v: changed %v", smooth, changed)
		}
	}
}

func TestMatchingAPaletteKeepsTheRanks(t *testing.T) {
	s := Spec{Shape: [3]int{2, 16, 16}}
	planes, target := make([]float32, 2*s.area()), make([]float32, 2*maxQuantiles)
	random.Stream(0, 0, draws.Start).Normals(planes[:s.area()])
	linalg.Scale(planes, 0.1)
	for q := range maxQuantiles {
		target[q], target[maxQuantiles+q] = float32(q)/8-1, float32(q)/-16 // the bright pixels get another hue
	}
	order := byBrightness(planes[:s.area()])
	if !slices.IsSortedFunc(order, func(i, j uint32) int { return cmp.Compare(planes[i], planes[j]) }) {
		t.Fatal("the pixels are not in the order of their brightness")
	}
	s.matchPalette(planes, target)
	if d := distance(s.paletteOf(planes), target); d > 0.03 || !slices.Equal(order, byBrightness(planes[:s.area()])) {
		t.Errorf("the palette is %.3f from the target, or pixels changed their ranks", d)
	}
}

// A flat background must not turn into a gradient.
func TestMatchingAPaletteKeepsEqualPixelsEqual(t *testing.T) {
	s, plane, target := Spec{Shape: [3]int{1, 16, 16}}, stripes(16, 16), make([]float32, maxQuantiles)
	for q := range target {
		target[q] = float32(q) / 16
	}
	s.matchPalette(plane, target)
	if levels := slices.Compact(slices.Sorted(slices.Values(plane))); len(levels) != 2 {
		t.Errorf("two levels became %v", levels)
	}
}

func TestPrincipalFindsWhatStandsOutOfTheNoise(t *testing.T) {
	const n, count, sigma = 120, 5, 0.01
	packed, x := make([]float32, linalg.Triangle(n)), make([]float32, n)
	random.Stream(0, 2, draws.Noise).Normals(packed)
	linalg.Scale(packed, sigma)
	for i := range count {
		random.Stream(uint64(i), 3, draws.Noise).Normals(x)
		linalg.Scale(x, 0.05*float32(i+1))
		linalg.AddOuter(packed, x)
	}
	wantValues, wantVectors := linalg.Eigen(linalg.Unpack(packed, n), n)
	values, vectors := principal(linalg.Unpack(packed, n), n, count, sigma*linalg.Sqrt(2*n))
	for k, value := range values {
		if cosine := linalg.Dot(vectors[k*n:][:n], wantVectors[k*n:]); linalg.Abs(value/wantValues[k]-1) > 1e-3 || linalg.Abs(cosine) < 0.999 {
			t.Errorf("eigenvalue %d is %v, want %v; the vectors' cosine is %v", k, value, wantValues[k], cosine)
		}
	}
}

// Without images, or with next to none, the sums are all noise.
func TestNoiseAloneGivesNumbers(t *testing.T) {
	for _, s := range []Spec{Choose(shape, 2, 3, 1, 50), Choose(device.Shape{C: 1, H: 1, W: 1}, 1, 0, 1, 1e6), Choose(device.Shape{C: 4, H: 2, W: 3}, 3, 0, 100, 1)} {
		for _, sigma := range []float64{0, 1e-3, 50, 1e6} {
			file, err := fit(t, s, 0, sigma).Encode()
			if err != nil {
				t.Fatal(err)
			}
			m, err := Decode(file) // which refuses what is not finite
			if err != nil {
				t.Fatalf("%+v at %g: %v", s, sigma, err)
			}
			start := m.Sample(0, random.Stream(0, 0, draws.Mixture))
			if x, spread := start.Values, start.Spread; math.IsNaN(float64(linalg.Dot(x, x))+spread) || math.IsInf(spread, 0) {
				t.Errorf("%+v at %g: a sample is %v, of spread %v", s, sigma, x, spread)
			}
		}
	}
}

// Clipping must find next to nothing to do, or it would bias the counts.
func TestContributionsStayInTheirBlockAndNorm(t *testing.T) {
	s := Choose(shape, 2, 3, 500, 1)
	m := New(s, 1)
	for round := range Rounds {
		sum := make([]float32, s.Dim())
		for i := range 60 {
			x, own := image(i), make([]float32, s.Dim())
			linalg.Scale(x, []float32{1, 1, 1e3, 0}[i%4])
			m.Contribute(clip.NewVector(own), x, i%2)
			extra := map[stage]float32{colourStage: colourWeight, classStage: explainedWeight}[m.stage(round)] // the worker clips it
			limit := linalg.Sqrt(Norm+extra*extra) * 1.0001
			if norm := linalg.Sqrt(linalg.Dot(own, own)); !(norm <= limit) {
				t.Fatalf("round %d, image %d: norm %v", round, i, norm)
			}
			m.Contribute(clip.NewVector(sum), x, i%2)
		}
		if err := m.Update(round, sum); err != nil {
			t.Fatal(err)
		}
	}
	if err := m.Update(Rounds, make([]float32, s.Dim())); err == nil {
		t.Error("a fitted mixture took another round")
	}
}

func TestEigenAgainstGonum(t *testing.T) {
	for _, n := range []int{1, 2, 17, 70} {
		packed := make([]float32, linalg.Triangle(n))
		random.Stream(uint64(n), 0, draws.Init).Normals(packed)
		a, reference := linalg.Unpack(packed, n), mat.NewSymDense(n, nil)
		for i, v := range a {
			reference.SetSym(i/n, i%n, float64(v))
		}
		var e mat.EigenSym
		if !e.Factorize(reference, false) {
			t.Fatal("no reference")
		}
		values, vectors := linalg.Eigen(a, n)
		for k, value := range values {
			v := vectors[k*n:][:n]
			if want := e.Values(nil)[n-1-k]; math.Abs(float64(value)-want) > 1e-4 || math.Abs(float64(linalg.Dot(v, v))-1) > 1e-4 {
				t.Fatalf("side %d: eigenvalue %d is %v, want %v; its vector has length² %v", n, k, value, want, linalg.Dot(v, v))
			}
			for i, av := range linalg.Apply(a, v) {
				if math.Abs(float64(av-value*v[i])) > 2e-4 {
					t.Fatalf("side %d: vector %d is no eigenvector", n, k)
				}
			}
		}
	}
}

func TestShrinkKeepsWhatStandsOutOfTheNoise(t *testing.T) {
	const n, sigma, spike = 60, 0.01, 0.5
	packed := make([]float32, linalg.Triangle(n))
	random.Stream(0, 1, draws.Noise).Normals(packed)
	linalg.Scale(packed, sigma)
	packed[0] += spike
	noisy, shrunk := linalg.Unpack(packed, n), linalg.Shrink(linalg.Unpack(packed, n), make([]float32, n*n), n, sigma)
	noisy[0], shrunk[0] = noisy[0]-spike, shrunk[0]-spike
	if before, after := linalg.Dot(noisy, noisy), linalg.Dot(shrunk, shrunk); after > before/10 {
		t.Errorf("the squared error went from %v to %v", before, after)
	}
}

func FuzzDecode(f *testing.F) {
	file, err := fit(f, Choose(device.Shape{C: 1, H: 2, W: 2}, 1, 2, 10, 1), 0, 1).Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(file)
	f.Add(file[:len(file)/2])
	f.Add(bytes.Replace(file, []byte(`\"classes\":1`), []byte(`\"classes\":9`), 1))
	f.Fuzz(func(t *testing.T, file []byte) {
		if m, err := Decode(file); err == nil {
			if x := m.Sample(m.Classes-1, random.Stream(0, 0, draws.Mixture)).Values; len(x) != m.shape().Len() {
				t.Errorf("a sample of %v has %d values", m.Shape, len(x))
			}
		}
	})
}
