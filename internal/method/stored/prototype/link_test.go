package prototype

import (
	"testing"

	"github.com/dploda/dploda/internal/format/safetensors"
)

func TestChooseCluster(t *testing.T) {
	p := &prototypes{classes: 2, clusters: 3, weights: []float32{0, 0, 1, 0.25, 0.5, 0.25}}
	for _, tc := range []struct {
		class int
		u     float64
		want  int
	}{{0, 0, 2}, {0, 0.999999, 2}, {1, 0, 0}, {1, 0.2499, 0}, {1, 0.25, 1}, {1, 0.7499, 1}, {1, 0.75, 2}, {1, 0.999999, 2}} {
		if got := p.chooseCluster(tc.class, tc.u); got != tc.want {
			t.Errorf("class %d at %v: cluster %d, want %d", tc.class, tc.u, got, tc.want)
		}
	}
}

func FuzzPrototypes(f *testing.F) {
	content, err := safetensors.Encode([]safetensors.Tensor{
		{Name: "prototypes", Dims: []int{3, 2, 1, 2, 2}, Data: make([]float32, 24)},
		{Name: "weights", Dims: []int{3, 2}, Data: make([]float32, 6)},
	}, nil)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(content)
	f.Add(content[:len(content)-4])
	f.Fuzz(func(_ *testing.T, content []byte) {
		if p, err := decode(content); err == nil { // it may fail, but not panic
			p.channel(p.classes-1, p.chooseCluster(p.classes-1, 0.5))
		}
	})
}
