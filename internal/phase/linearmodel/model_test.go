package linearmodel

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/attributes"
)

// axes tells three values apart by the first three of four features.
func axes() *Model {
	m := New(Settings{
		Labels: []Label{{"class", []string{"a", "b", "c"}}}, Image: [3]int{1, 8, 8}, Encoder: Encoder{Layers: []int{1}, Width: 2, Size: [2]int{14, 14}},
	})
	for k := range 3 {
		m.Weights[4*k+k] = 10
	}
	return m
}

func TestAdaptingKeepsWhatFewImagesCannotRefute(t *testing.T) {
	a, b, other := []float32{1, 0, 0, 0}, []float32{0, 1, 0, 0}, []float32{0, 0, 0, 1}
	for copies, wantOfA := range map[int]int{1: 0, 100: 1} { // the recipient's labels contradict the model
		m := axes()
		m.Adapt(slices.Repeat([][]float32{a, other, b}, copies), slices.Repeat([]attributes.Row{{1}, {0}, {attributes.Unknown}}, copies))
		if got := Best(m.Probabilities(a)[0]); got != wantOfA {
			t.Errorf("%d images of each: the answer is %d, not %d", copies, got, wantOfA)
		}
		if Best(m.Probabilities(other)[0]) != 0 || !slices.Equal(m.Weights[8:], axes().Weights[8:]) {
			t.Errorf("%d images of each: a new feature is not learnt, or a value without images has changed: %v", copies, m.Weights)
		}
	}
}

func FuzzDecode(f *testing.F) {
	file, err := axes().Encode()
	if _, again := Decode(file); err != nil || again != nil {
		f.Fatal(err, again)
	}
	f.Add(file)
	f.Fuzz(func(_ *testing.T, file []byte) {
		if m, err := Decode(file); err == nil {
			m.Probabilities(m.Input(make([]float32, m.Encoder.Dim())))
		}
	})
}
