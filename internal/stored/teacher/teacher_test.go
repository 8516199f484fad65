package teacher

import (
	"bytes"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/nn/draws"
)

const dimensions = 24

// world is features of classes that differ in an axis each, from the axis first on.
type world struct {
	features [][]float32
	labels   []int
}

func newWorld(seed uint64, first int, apart float32, sizes ...int) (w world) {
	s := draws.New(draws.SeedKey(seed, "world")).Stream(0, 0, draws.Noise)
	for class, n := range sizes {
		for range n {
			f := make([]float32, dimensions)
			s.Normals(f)
			f[first+class] += apart
			w.features, w.labels = append(w.features, f), append(w.labels, class)
		}
	}
	return w
}

// train takes so many of 16 steps, clipped and with seeded noise.
func (w world) train(t testing.TB, noise float64, steps int) *Training {
	t.Helper()
	spec := Spec{Encoder: "hash", Classes: slices.Max(w.labels) + 1, Dimensions: dimensions, Steps: 16, Nominal: len(w.labels)}
	training, s := NewTraining(spec, noise), draws.New(draws.SeedKey(1, "noise")).Stream(0, 0, draws.Noise)
	for step := range steps {
		sum := make([]float32, spec.Dim())
		for i, f := range w.features {
			v := make([]float32, spec.Dim())
			training.Contribute(v, f, w.labels[i])
			stretch(v, min(Norm, math.Sqrt(dot(v, v))))
			for j := range v {
				sum[j] += v[j]
			}
		}
		for j := range sum {
			sum[j] += float32(noise * s.Normal())
		}
		if err := training.Update(step, sum); err != nil {
			t.Fatal(err)
		}
	}
	return training
}

func (w world) accuracy(t *Teacher) (share float64) {
	for i, f := range w.features {
		if class, _ := t.Predict(f); class == w.labels[i] {
			share += 1 / float64(len(w.labels))
		}
	}
	return share
}

// Three classes that lie 3·√2 deviations apart can be told in 96.9 % of the cases.
func TestItLearnsUnderNoise(t *testing.T) {
	for name, sizes := range map[string][]int{"equal classes": {700, 700, 700}, "a rare class": {1500, 1500, 150}} {
		training := newWorld(1, 0, 3, sizes...).train(t, 4, 16)
		if got := newWorld(2, 0, 3, 500, 500, 500).accuracy(&training.Teacher); got < 0.93 {
			t.Errorf("%s: %.3f right", name, got)
		}
	}
}

func TestAShortTrainingClassifies(t *testing.T) {
	train, test := newWorld(1, 0, 3, 900, 600, 300), newWorld(2, 0, 3, 300, 300, 300)
	for _, steps := range []int{1, 2, 3, 4, 8, 15} {
		training := train.train(t, 4, steps)
		training.Finish()
		if got := test.accuracy(&training.Teacher); got < 0.9 {
			t.Errorf("after %d steps: %.3f right", steps, got)
		}
	}
}

func TestContributionsAreGradients(t *testing.T) {
	w := newWorld(1, 0, 1, 200, 100, 300)
	training := w.train(t, 4, 2)
	x := training.input(w.features[0])
	loss := func(class, at int, by float64) float64 {
		var e [3]float64
		for k := range e {
			e[k] = training.count(k) * math.Exp(dot(training.Weights[k], x))
		}
		e[class] *= math.Exp(by * float64(x[at]))
		return -math.Log(e[1] / (e[0] + e[1] + e[2]))
	}
	got := make([]float32, training.spec.Dim())
	training.Contribute(got, w.features[0], 1)
	for i, g := range got {
		const h = 1e-5
		want := (loss(i/len(x), i%len(x), h) - loss(i/len(x), i%len(x), -h)) / (2 * h) / clipNorm
		if math.Abs(float64(g)-want) > 1e-6 {
			t.Fatalf("coordinate %d is %v, by finite differences %v", i, g, want)
		}
	}
}

func TestLabels(t *testing.T) {
	w := newWorld(1, 0, 6, 500, 500, 3)
	training := w.train(t, 4, 16)
	first, broken := w.features[0], slices.Repeat([]float32{float32(math.NaN())}, dimensions)
	for name, c := range map[string]struct{ got, want []float32 }{
		"overruled":                    {training.Label(first, 1, 1, 1), []float32{1, 0, 0}},
		"very hot":                     {training.Label(first, 1, 1e4, 1), []float32{0.5, 0.5, 0}},
		"partly trusted":               {training.Label(first, 1, 1, 0.25), []float32{0.25, 0.75, 0}},
		"a class in the noise":         {training.Label(first, 2, 1, 1), []float32{0, 0, 1}},
		"features that are no numbers": {training.Label(broken, 1, 1, 1), []float32{0, 1, 0}},
	} {
		if !slices.EqualFunc(c.got, c.want, func(a, b float32) bool { return math.Abs(float64(a-b)) < 0.01 }) {
			t.Errorf("%s: %v, want %v", name, c.got, c.want)
		}
	}
}

func TestBalance(t *testing.T) {
	biased, inTurn := []float32{0.9, 0.1, 0.5, 0.5}, func(i int) int { return i % 2 }
	for each, want := range map[int][]float32{leastBalanced: {0.75, 0.25, 0.25, 0.75}, leastBalanced - 1: biased} {
		labels := slices.Repeat(biased, each)
		Balance(labels, 2, inTurn)
		if !slices.EqualFunc(labels, slices.Repeat(want, each), func(a, b float32) bool { return math.Abs(float64(a-b)) < 1e-6 }) {
			t.Errorf("%d of each class: %v, want %v", each, labels[:4], want)
		}
	}
}

func TestChoice(t *testing.T) {
	private, alike := newWorld(1, 0, 12, 500, 500, 3), newWorld(2, 0, 12, 200, 200)
	training := private.train(t, 4, 16)
	c := training.Choose(alike.features)
	if math.Abs(c.Likeness-1) > 0.1 || len(c.ByClass[0]) != 200 || slices.Max(c.ByClass[0]) != 199 || c.ByClass[2] != nil {
		t.Errorf("of images like the private ones: %+v", c)
	}
	unlike := newWorld(2, 10, 12, 200, 200).features
	c = training.Choose(unlike)
	_, surest := training.Predict(unlike[c.ByClass[0][0]])
	_, last := training.Predict(unlike[c.ByClass[0][len(c.ByClass[0])-1]])
	if c.Likeness > 0.1 || surest <= last {
		t.Errorf("of other images: likeness %v, probabilities from %v to %v", c.Likeness, surest, last)
	}
	if c := private.train(t, 1000, 16).Choose(alike.features); c.Likeness != 0 || len(slices.Concat(c.ByClass...)) > 0 {
		t.Errorf("by noise alone: %+v", c)
	}
}

func TestStateAndFile(t *testing.T) {
	training := newWorld(1, 0, 3, 100, 100).train(t, 1, 3)
	other := NewTraining(training.spec, 1)
	if err := other.SetState(training.State()); err != nil || !reflect.DeepEqual(other, training) {
		t.Errorf("another training comes of the state: %v", err)
	}
	if other.SetState(training.State()[4:]) == nil || other.Update(2, make([]float32, other.spec.Dim())) == nil {
		t.Error("a short state or a step that is over was taken")
	}
	content, err := training.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if back, err := Parse(content); err != nil || !reflect.DeepEqual(*back, training.Teacher) {
		t.Errorf("another teacher comes of the file: %v", err)
	}
	if _, err := Parse(bytes.Replace(content, []byte(`:"1"`), []byte(`:"2"`), 1)); err == nil {
		t.Error("a later format was read")
	}
}

func FuzzParse(f *testing.F) {
	content, err := newWorld(1, 0, 3, 50, 50).train(f, 1, 2).Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(content)
	f.Fuzz(func(t *testing.T, content []byte) {
		teacher, err := Parse(content)
		if err != nil {
			return
		}
		features := slices.Repeat([]float32{1}, teacher.Dimensions())
		if len(teacher.Label(features, 0, 1, 1)) != len(teacher.Choose([][]float32{features}).ByClass) {
			t.Error("labels and choice are of different classes")
		}
	})
}
