package teacher

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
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

func TestLabels(t *testing.T) {
	w := newWorld(1, 0, 6, 500, 500, 3)
	teacher := w.teacher(4)
	first, broken := w.features[0], slices.Repeat([]float32{float32(math.NaN())}, dimensions)
	for name, c := range map[string]struct{ got, want []float32 }{
		"overruled":                    {teacher.Label(first, 1, 1, 1), []float32{1, 0, 0}},
		"very hot":                     {teacher.Label(first, 1, 1e4, 1), []float32{0.5, 0.5, 0}},
		"partly trusted":               {teacher.Label(first, 1, 1, 0.25), []float32{0.25, 0.75, 0}},
		"a class in the noise":         {teacher.Label(first, 2, 1, 1), []float32{0, 0, 1}},
		"features that are no numbers": {teacher.Label(broken, 1, 1, 1), []float32{0, 1, 0}},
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

func FuzzParse(f *testing.F) {
	content, err := newWorld(1, 0, 3, 50, 50).teacher(1).encode()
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
		if len(teacher.Label(features, 0, 1, 1)) != len(teacher.Choose([][]float32{features})) {
			t.Error("labels and choice are of different classes")
		}
	})
}

func (t *Teacher) encode() ([]byte, error) {
	rows := []int{t.Classes(), t.Dimensions() + 1}
	return safetensors.Encode([]safetensors.Tensor{
		{Name: "sums", Dims: rows, Data: slices.Concat(t.Sums...)},
		{Name: "noise", Dims: []int{1}, Data: []float32{t.Noise}},
		{Name: "center", Dims: []int{t.Dimensions()}, Data: t.Center},
		{Name: "weights", Dims: rows, Data: slices.Concat(t.Weights...)},
	}, map[string]string{keyFormat: format, keyEncoder: t.Encoder})
}

// teacher returns one that tells each class by its axis, and has so much noise in its counts.
func (w world) teacher(noise float32) *Teacher {
	t := &Teacher{Encoder: "hash", Noise: noise, Center: make([]float32, dimensions)}
	for class := range slices.Max(w.labels) + 1 {
		t.Sums = append(t.Sums, make([]float32, dimensions+1))
		t.Weights = append(t.Weights, make([]float32, dimensions+1))
		t.Weights[class][class] = 20
	}
	for _, class := range w.labels {
		t.Sums[class][dimensions] += constant
	}
	return t
}

func TestChoice(t *testing.T) {
	private := newWorld(1, 0, 12, 500, 500, 3)
	public := newWorld(2, 0, 12, 200, 200).features
	teacher := private.teacher(4)
	chosen := teacher.Choose(public)
	if len(chosen[0]) != 200 || slices.Max(chosen[0]) != 199 || chosen[2] != nil {
		t.Fatalf("chosen: %v", chosen)
	}
	_, surest := teacher.Predict(public[chosen[0][0]])
	_, last := teacher.Predict(public[chosen[0][199]])
	if surest <= last {
		t.Errorf("probabilities from %v to %v", surest, last)
	}
	if chosen := private.teacher(1000).Choose(public); len(slices.Concat(chosen...)) > 0 {
		t.Errorf("by noise alone: %v", chosen)
	}
}
