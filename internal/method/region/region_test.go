package region

import (
	"bytes"
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	_ "github.com/dploda/dploda/internal/testkit/testtier" // collects less
	"github.com/dploda/dploda/model/pretrained"
)

const side = 32

var shape = device.Shape{C: 1, H: side, W: side}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A scene is a made-up image with its mask.
type scene struct {
	image []float32
	mask  []uint8
}

func newScene(level float32) scene {
	return scene{slices.Repeat([]float32{level}, side*side), make([]uint8, side*side)}
}

// ellipse is in pixels. It marks nothing for a kind of -1.
func (s scene) ellipse(y, x, height, width float64, kind int, level func(pixel int) float32) {
	for p := range s.image {
		if math.Hypot((float64(p/side)-y)/height, (float64(p%side)-x)/width) < 1 {
			s.image[p], s.mask[p] = level(p), uint8(kind+1)
		}
	}
}

func flat(level float32) func(int) float32 { return func(int) float32 { return level } }

// A world draws scenes. It stands for the mixture too.
type world func(random *draws.Stream) scene

type worldLearner struct {
	phase.Learner
	world
}

func (w worldLearner) Starts() (func(class, ordinal int, random *draws.Stream) []float32, error) {
	return func(_, _ int, random *draws.Stream) []float32 { return w.world(random).image }, nil
}

// fitted is the stored model of 600 scenes at ε = 10, with seeded noise.
func fitted(t *testing.T, schema regions.Schema, w world, encoder *vit.Model) *model {
	const n = 600
	var annotations []regions.Annotation
	data := phasetest.Images(t, shape, 1, n, func(int) []float32 {
		s := w(phasetest.Random(len(annotations)))
		annotations = append(annotations, regions.FromMask(side, side, s.mask))
		return s.image
	})
	spec := config.RunSpec{Regions: config.DefaultRegions(), Data: config.Data{NominalSize: n}, Privacy: config.Privacy{Epsilon: 10, Delta: 1e-5}}
	p, err := newPhase(&phase.Run{Spec: &spec, Encoder: encoder, Regions: schema, Classes: data.Classes(), Base: &pretrained.Base{Traits: pretrained.Traits{Image: [3]int{1, side, side}}}})
	must(t, err)
	worker := &phase.Worker{Data: data, Units: dataset.EachImage(n), Annotation: func(i int) regions.Annotation { return annotations[i] }, Device: cpu.New()}
	m, err := decode(phasetest.Steps(t, p, worker, &phase.Coordinator{Earlier: []phase.Learner{worldLearner{world: w}}}, nil))
	must(t, err)
	return m
}

// drawn calls see with 400 new scenes, and the annotation that a model gives each.
func drawn(m *model, w world, where map[int]bool, see func(scene, regions.Annotation)) {
	for i := range 400 {
		s := w(phasetest.Random(1e6 + i))
		see(s, annotate(m.draw(0, nil, where, s.image, phasetest.Random(2e6+i)), side, side, m.Boxes))
	}
}

func numberOf(a regions.Annotation, kind int) (n int) {
	for _, o := range a.Objects {
		if o.Kind == kind {
			n++
		}
	}
	return n
}

// defects has no region in 40 % of the images, one large of kind 0 in 40 %, and three small of kind 1 in 20 %.
func defects(random *draws.Stream) scene {
	s := newScene(0)
	switch u := random.Float64(); {
	case u < 0.4:
		s.ellipse(random.Uniform(8, 24), random.Uniform(8, 24), 7, 3, 0, flat(0.5))
	case u < 0.6:
		for i := range 3 {
			s.ellipse(random.Uniform(3, 29), float64(5+11*i), 2, 2, 1, flat(-0.5))
		}
	}
	return s
}

// The tolerance is over three standard deviations of a frequency, from 600 units and 400 draws. A model without the
// counts, or with one size for both kinds, is far beyond the tolerances.
func TestRegionsHaveTheirFrequenciesAndSizes(t *testing.T) {
	t.Parallel()
	for _, boxes := range []bool{false, true} {
		m := fitted(t, regions.Schema{Kinds: []string{"scratch", "pit", "never"}, Boxes: boxes}, defects, nil)
		frequencies, areas, objects := map[[3]int]float64{}, [3]float64{}, [3]float64{}
		drawn(m, defects, nil, func(_ scene, a regions.Annotation) {
			frequencies[[3]int{numberOf(a, 0), numberOf(a, 1), numberOf(a, 2)}] += 1.0 / 400
			for _, o := range a.Objects {
				areas[o.Kind], objects[o.Kind] = areas[o.Kind]+float64(o.Area()*side*side), objects[o.Kind]+1
			}
		})
		for numbers, want := range map[[3]int]float64{{0, 0, 0}: 0.4, {1, 0, 0}: 0.4, {0, 3, 0}: 0.2} {
			if math.Abs(frequencies[numbers]-want) > 0.1 {
				t.Errorf("boxes %v: %v has the frequency %.2f, not %v: %v", boxes, numbers, frequencies[numbers], want, frequencies)
			}
		}
		for kind, want := range []float64{14 * 5.8, 4 * 3} {
			if got := areas[kind] / objects[kind]; math.Abs(got/want-1) > 0.3 {
				t.Errorf("boxes %v: a box of kind %d has %.0f pixels, not %.0f", boxes, kind, got, want)
			}
		}
		for _, where := range []map[int]bool{{1: true}, {0: false, 1: false}, {0: true, 1: false}} {
			drawn(m, defects, where, func(_ scene, a regions.Annotation) {
				for kind, wanted := range where {
					if numberOf(a, kind) > 0 != wanted {
						t.Fatalf("boxes %v: %v does not match %v", boxes, a.Objects, where)
					}
				}
			})
		}
		l := link{model: m}
		if pits, noise := l.Having(map[int]bool{1: true}); math.Abs(pits[0]-120) > 30+3*noise {
			t.Errorf("%.0f ± %.0f units have pits, not 120", pits[0], noise)
		}
		if never, _ := l.Having(map[int]bool{2: true}); never[0] > 20 {
			t.Errorf("%.0f units have a kind that none has", never[0])
		}
	}
}

// chest has two lungs of unlike sizes in a body that shifts, and a nodule within the larger.
func chest(random *draws.Stream) scene {
	s, y, x := newScene(-1), random.Uniform(12, 20), random.Uniform(12, 20)
	s.ellipse(y, x, 12, 12, -1, flat(0.4))
	s.ellipse(y, x-5, 8, 3.6, 0, flat(-0.3))
	s.ellipse(y-1, x+5, 6, 3, 0, flat(-0.3))
	s.ellipse(y+random.Uniform(-4, 4), x-5, 1.5, 1.5, 1, flat(0.8))
	return s
}

// The control takes each mask for another image, as a model would that ignores the layout.
func TestOrgansLieWhereTheImageHasThem(t *testing.T) {
	t.Parallel()
	m := fitted(t, regions.Schema{Kinds: []string{"lung", "nodule"}}, chest, nil)
	var own, other, pairs, within float64
	last := make([]uint8, side*side)
	drawn(m, chest, nil, func(s scene, a regions.Annotation) {
		own, other, last = own+dice(s.mask, a.Mask)/400, other+dice(s.mask, last)/400, a.Mask
		if numberOf(a, 0) == 2 && numberOf(a, 1) == 1 {
			pairs += 1.0 / 400
			if lung, nodule := a.Objects[0], a.Objects[2]; nodule.Left >= lung.Left && nodule.Right <= lung.Right && nodule.Top >= lung.Top && nodule.Bottom <= lung.Bottom {
				within += 1.0 / 400
			}
		}
	})
	if own < 0.8 || other > 0.6 || pairs < 0.9 || within < 0.9 {
		t.Errorf("Dice %.2f with the image's own lungs and %.2f with another's; %.2f have two lungs and a nodule, %.2f with it in the larger", own, other, pairs, within)
	}
}

func dice(a, b []uint8) float64 {
	var shared, sizes int
	for i := range a {
		shared, sizes = shared+int(min(a[i], b[i], 1)), sizes+int(min(a[i], 1)+min(b[i], 1))
	}
	return 2 * float64(shared) / float64(sizes)
}

// One side of the image is body, and a lesion lies anywhere in it. Its mean place is on the border.
func TestLesionsStayInTheBody(t *testing.T) {
	t.Parallel()
	halves := func(random *draws.Stream) scene {
		s, x := newScene(-1), float64(32*random.Intn(2))
		s.ellipse(16, x, 60, 16, -1, flat(0.2))
		s.ellipse(random.Uniform(5, 27), math.Abs(x-random.Uniform(4, 11)), 2.5, 2.5, 0, flat(0.4))
		return s
	}
	m := fitted(t, regions.Schema{Kinds: []string{"lesion"}}, halves, nil)
	clear(m.loadings) // the surroundings alone must do
	var inBody, all float64
	drawn(m, halves, nil, func(s scene, a regions.Annotation) {
		for p, v := range a.Mask {
			if all += float64(v); s.image[p] > 0 {
				inBody += float64(v)
			}
		}
	})
	if inBody < 0.95*all {
		t.Errorf("%.2f of the lesions' pixels lie in the body, and by chance half", inBody/all)
	}
}

// Small lesions fit more often. The tolerance is three standard errors, from 600 units and 400 draws.
func TestLesionsKeepTheirSizesInATightBody(t *testing.T) {
	t.Parallel()
	tight := func(random *draws.Stream) scene {
		s, y, x, radius := newScene(-1), random.Uniform(10, 22), random.Uniform(10, 22), 1.5*math.Exp(random.Uniform(0, 1.3))
		s.ellipse(y, x, 10, 10, -1, flat(0.2))
		s.ellipse(y, x, radius, radius, 0, flat(0.4))
		return s
	}
	m := fitted(t, regions.Schema{Kinds: []string{"lesion"}}, tight, nil)
	clear(m.loadings) // so that many places misfit
	var ratio float64
	drawn(m, tight, nil, func(s scene, a regions.Annotation) {
		ratio += math.Log(float64(1+bytes.Count(a.Mask, []byte{1}))/float64(1+bytes.Count(s.mask, []byte{1}))) / 400
	})
	if math.Abs(ratio) > 0.2 {
		t.Errorf("the drawn lesions have %.2f times the area of the real ones", math.Exp(ratio))
	}
}

func TestLabelsChangeWhichRegionsAnImageHas(t *testing.T) {
	t.Parallel()
	m := newModel(settings{Schema: regions.Schema{Kinds: []string{"mass"}}, Image: [3]int{1, side, side}, Thumbnail: [2]int{side, side}, Classes: 1,
		Attributes: attributes.Schema{{Name: "ill", Kind: attributes.Binary, Values: []string{"0", "1"}}}})
	copy(m.effects.Means, []float32{0.5, 0.5})
	copy(m.effects.Basis, []float32{-1, 1})
	copy(m.effects.Weights, []float32{0.5, -0.5})
	for i := range 40 {
		if ill := i % 2; len(m.drawKinds(0, attributes.Row{int16(ill)}, nil, phasetest.Random(i))) != ill {
			t.Fatalf("an image with ill = %d has other regions", ill)
		}
	}
}

func FuzzDecode(f *testing.F) {
	seed, err := newModel(settings{Schema: regions.Schema{Kinds: []string{"a"}}, Image: [3]int{1, 4, 4}, Thumbnail: [2]int{4, 4}, Classes: 1, Steering: defaultSteering}).Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(seed)
	f.Fuzz(func(_ *testing.T, content []byte) {
		if m, err := decode(content); err == nil {
			unknown := slices.Repeat(attributes.Row{attributes.Unknown}, len(m.Attributes))
			annotate(m.draw(0, unknown, nil, make([]float32, m.thumbnail().Len()), phasetest.Random(0)), m.Image[1], m.Image[2], m.Boxes)
		}
	})
}
