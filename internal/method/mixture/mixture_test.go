package mixture

import (
	"bytes"
	"encoding/json"
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/statistics/tokenmap"
	_ "github.com/dploda/dploda/internal/testkit/testtier" // collects less
	"github.com/dploda/dploda/model/pretrained"
)

var square = device.Shape{C: 1, H: 12, W: 12}

func mixtureAt(epsilon float64, components int) config.RunSpec {
	return config.RunSpec{Privacy: config.Privacy{Epsilon: epsilon}, Mixture: &config.Mixture{Format: config.Format, Share: 0.5, Components: components}}
}

func fitted(t testing.TB, epsilon float64, components int, data dataset.Dataset, after func(*phase.Fit)) ([]byte, *model) {
	t.Helper()
	file := phasetest.Fit(t, phase.Method{New: func(r *phase.Run) (phase.Phase, error) {
		r.Encoder = vit.Random(1)
		return newPhase(r)
	}}, mixtureAt(epsilon, components), data, after)
	m, err := decode(file)
	if err != nil {
		t.Fatal(err)
	}
	return file, m
}

// twoViews are bright on the left, as a quarter of class 0 and three quarters of class 1 are, or else on the right.
// Class 1 has a brighter first row.
func twoViews(t testing.TB, n int) dataset.Dataset {
	random, drawn := phasetest.Random(1), 0
	return phasetest.Images(t, square, 2, n, func(class int) []float32 {
		image, left := make([]float32, square.Len()), drawn/2%4 < 1+2*class
		for i := range image {
			if image[i] = 0.1*float32(random.Normal()) - 0.5; left == (i%square.W < square.W/2) {
				image[i]++
			}
			if i < square.W {
				image[i] += 0.15 * float32(class)
			}
		}
		drawn++
		return image
	})
}

// leaning is 1 for the left view, and -1 for the right one.
func leaning(image []float32) (sum float32) {
	for row := range slices.Chunk(image, square.W) {
		sum += 2 * (linalg.Sum(row[:square.W/2]) - linalg.Sum(row[square.W/2:])) / float32(len(image))
	}
	return sum
}

// The seeds are fixed. One component shows what blending looks like.
func TestClassesShareViewsThatDoNotBlend(t *testing.T) {
	const samples = 64
	data := twoViews(t, 800)
	for _, components := range []int{4, 1} {
		_, m := fitted(t, 20, components, data, nil)
		var blended int
		var left, firstRow [2]float32
		targets := map[bool][][]float32{}
		for i := range 2 * samples {
			x := m.draw(i%2, i/2, nil, phasetest.Random(i))
			image := x[thumbnailName]
			side := leaning(image)
			if linalg.Abs(side) < 0.6 {
				blended++
			}
			if side > 0 {
				left[i%2] += 1.0 / samples
			}
			firstRow[i%2] += linalg.Sum(image[:square.W]) / float32(samples*square.W)
			targets[side > 0] = append(targets[side > 0], x[tokenmap.Name])
		}
		if (blended > samples/8) != (components == 1) {
			t.Errorf("with %d components, %d of %d samples blend the views", components, blended, 2*samples)
		}
		if components == 1 {
			continue
		}
		if linalg.Abs(left[0]-0.25) > 0.1 || linalg.Abs(left[1]-0.75) > 0.1 || linalg.Abs(firstRow[1]-firstRow[0]-0.15) > 0.06 {
			t.Errorf("the classes have the left view in %v, and first rows of %v", left, firstRow)
		}
		distance := func(a, b []float32) float32 {
			return linalg.Norm(linalg.Combine(slices.Concat(a, b), []float32{1, -1}))
		}
		for side, maps := range targets {
			if slices.ContainsFunc(maps, func(m []float32) bool { return distance(m, maps[0]) > distance(m, targets[!side][0]) }) {
				t.Error("a start has the other view's target")
			}
		}
	}
}

// There is no encoder. One attribute is the view, and is often unknown. Two brighten a row each, and never occur together.
func TestEffectsAddUpToACombinationThatNoImageHas(t *testing.T) {
	const samples, brighter = 64, 0.2
	views, drawn := twoViews(t, 2400), 0
	rows := make([]attributes.Row, views.Len())
	images := phasetest.Images(t, square, 1, views.Len(), func(int) []float32 {
		image, row := phase.Levels(views.Image(drawn)), make(attributes.Row, 3)
		if drawn%7 < 2 {
			row[0] = attributes.Unknown
		} else if leaning(image) > 0 {
			row[0] = 1
		}
		if j := drawn % 9; j == 1 || j == 2 {
			row[j] = 1
			linalg.AddScaled(image[4*j*square.W:][:square.W], brighter, slices.Repeat([]float32{1}, square.W))
		}
		rows[drawn], drawn = row, drawn+1
		return image
	})
	m, err := decode(phasetest.Fit(t, Method, mixtureAt(20, 2), phasetest.Labelled{Dataset: images, Schema: phasetest.Binary(3), Row: func(i int) attributes.Row { return rows[i] }}, nil))
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []attributes.Row{{0, 0, 0}, {1, 1, 0}, {0, 1, 1}} {
		var shown [3]float32
		for i := range samples {
			image := m.draw(0, i, row, phasetest.Random(i))[thumbnailName]
			if leaning(image) > 0 {
				shown[0] += 1.0 / samples
			}
			for j := 1; j < 3; j++ {
				shown[j] += linalg.Sum(image[4*j*square.W:][:square.W]) / float32(square.W) / (brighter * samples)
			}
		}
		for j, value := range row {
			if linalg.Abs(shown[j]-float32(value)) > 0.25 {
				t.Errorf("samples with the attributes %v show %v", row, shown)
			}
		}
	}
}

// A toy block holds which way an image leans.
func TestANewKindOfBlockIsFittedStoredResumedAndDrawn(t *testing.T) {
	defer func(before []blockType) { kinds = before }(kinds)
	kinds = append(slices.Clip(kinds), blockType{name: "toy", choose: func(*phase.Run, spec, float64) any { return 1 }, open: func(spec, json.RawMessage) *block {
		return &block{subject: "toys", terms: 1, weight: 0.1, decode: slices.Clone[[]float32], read: func(_ *phase.Run, w *phase.Worker) reader {
			return reader{terms: func(i int, _ []float32) []float32 { return []float32{leaning(phase.Levels(w.Data.Image(i)))} }}
		}}
	}})
	data := phasetest.Labelled{Dataset: twoViews(t, 400), Schema: phasetest.Binary(1), Row: func(i int) attributes.Row { return attributes.Row{int16(i%3 - 1)} }}
	want, m := fitted(t, 60, 4, data, nil)
	got, _ := fitted(t, 60, 4, data, func(f *phase.Fit) {
		restored := newFit(f.Estimator.(*fit).spec, f.Mechanism)
		restored.coordinator = data.Coordinator()
		if err := restored.SetState(f.State()); err != nil {
			t.Fatal(err)
		}
		f.Estimator, f.Broadcast = restored, restored.broadcast
	})
	if !bytes.Equal(got, want) {
		t.Error("a fit that is restored after every step has another file")
	}
	if !m.Findings || m.Covariances < 2 || len(m.blocks) != 3 {
		t.Errorf("some stages are left out: %+v", m.spec)
	}
	for i := range 32 {
		image, _ := m.start(i%2, i/2, attributes.Row{0}, phasetest.Random(i))
		if toy := m.draw(i%2, i/2, attributes.Row{0}, phasetest.Random(i))["toy"][0]; toy*leaning(image) < 0.5 {
			t.Errorf("a start leans by %v, and its target by %v", leaning(image), toy)
		}
	}
	if kinds = kinds[:len(kinds)-1]; !damaged(want) {
		t.Error("a file with an unknown block is read")
	}
}

func damaged(file []byte) bool {
	_, err := decode(file)
	return err != nil
}

// A narrow spot lies in varying places. Without registration, samples would be blurred and have troughs.
func TestSamplesHaveThePosesAndStaySharp(t *testing.T) {
	const samples, height, shifts = 200, 1.2, 1
	random := phasetest.Random(1)
	data := phasetest.Images(t, square, 1, 600, func(int) []float32 {
		image, dx, dy := make([]float32, square.Len()), shifts*random.Normal(), shifts*random.Normal()
		for i := range image {
			x, y := float64(i%square.W)-5.5-dx, float64(i/square.W)-5.5-dy
			image[i] = float32(height*math.Exp(-(x*x+y*y)/4) - 0.6)
		}
		return image
	})
	m, err := decode(phasetest.Fit(t, Method, mixtureAt(8, 1), data, nil))
	if err != nil {
		t.Fatal(err)
	}
	var peak, trough, squares float32
	for i := range samples {
		image := m.draw(0, i, nil, random)[thumbnailName]
		x := float32(slices.Index(image, slices.Max(image))%square.W) - 5.5
		peak, trough, squares = peak+(slices.Max(image)+0.6)/samples, trough+(slices.Min(image)+0.6)/samples, squares+x*x/samples
	}
	if peak < 0.8*height || trough < -0.12*height || linalg.Abs(linalg.Sqrt(squares)-shifts) > 0.3 {
		t.Errorf("samples reach from %v to %v, and are shifted by %v", trough, peak, linalg.Sqrt(squares))
	}
}

// Each class has a faint pattern of its own and both views, so a component holds several classes, and a class several components.
func TestClassesThatOutnumberTheComponentsKeepTheirPatterns(t *testing.T) {
	const classes, faint = 12, 0.12
	patterns, random := make([]float32, classes*square.Len()), phasetest.Random(1)
	random.Normals(patterns)
	imageOf := func(class int, left bool) []float32 {
		image := linalg.Scaled(faint, row(patterns, class, square.Len()))
		for i := range image {
			if image[i] -= 0.3; left == (i%square.W < square.W/2) {
				image[i] += 0.6
			}
		}
		return image
	}
	data := phasetest.Images(t, square, classes, 600, func(class int) []float32 { return imageOf(class, random.Intn(4) < 1+class%3) })
	m, err := decode(phasetest.Fit(t, Method, mixtureAt(400, 4), data, nil))
	if err != nil {
		t.Fatal(err)
	}
	clear(m.factor)
	var off float32
	for i := range strata * classes {
		image := m.draw(i%classes, i/classes, nil, random)[thumbnailName]
		linalg.AddScaled(image, -1, imageOf(i%classes, leaning(image) > 0))
		off += linalg.Norm(image) / (faint * float32(square.W) * strata * classes)
	}
	if off > 1.0/3 { // another class's is off by 1.4
		t.Errorf("a mean is off by %v of its pattern", off)
	}
}

func planned(t *testing.T, classes, units int, epsilon float64, encoder *vit.Model) *mixturePhase {
	t.Helper()
	s := mixtureAt(2*epsilon, 0)
	s.Data.NominalSize, s.Privacy.Delta = units, 1e-7
	p, err := newPhase(&phase.Run{Spec: &s, Classes: make([]string, classes), Encoder: encoder, Base: &pretrained.Base{Traits: pretrained.Traits{Image: [3]int{3, 32, 32}}}})
	if err != nil {
		t.Fatal(err)
	}
	return p.(*mixturePhase)
}

func TestLittleSignalGoesToTheClassesMeans(t *testing.T) {
	s := planned(t, 4, 400, 4, vit.Random(1)).spec
	steps := map[stage]int{}
	for _, step := range s.schedule() {
		steps[step.stage]++
	}
	if len(s.blocks) != 1 || steps[principalStage]+steps[clusterStage]+steps[componentStage]+steps[localStage] > 0 || 2*steps[offsetStage] < len(s.schedule()) {
		t.Errorf("%v has the steps %v", s, steps)
	}
}

func TestAnEncoderReadsABoundedNumberOfUnits(t *testing.T) {
	for _, units := range []int{100, 50_000, 3_000_000} {
		p := planned(t, 500, units, 2, vit.Random(1))
		if read := p.fraction * float64(units); math.Abs(read-float64(min(units, 32_000))) > 1 {
			t.Errorf("of %d units it reads %v", units, read)
		}
	}
}

func TestDegenerateImagesGiveNumbers(t *testing.T) {
	phasetest.Degenerate(t, func(t *testing.T, data dataset.Dataset, epsilon float64) {
		check := func(f *phase.Fit) {
			file, err := f.Encode()
			m, damaged := decode(file)
			if err != nil || damaged != nil {
				t.Fatal(err, damaged)
			}
			if image, contrast := m.start(0, 0, make(attributes.Row, len(m.Attributes)), phasetest.Random(1)); !linalg.Clamp(append(image, contrast), 1) {
				t.Fatalf("a sample is %v", image)
			}
		}
		fitted(t, epsilon, 5, data, check)
		unknown := phasetest.Labelled{Dataset: data, Schema: phasetest.Binary(2), Row: func(int) attributes.Row { return attributes.Row{0, attributes.Unknown} }}
		phasetest.Fit(t, Method, mixtureAt(epsilon, 5), unknown, check)
	})
}
