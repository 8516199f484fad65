package prototypes

import (
	"testing"

	"github.com/dploda/dploda/internal/stored/prototype"
)

// FuzzPrototypes: a file of prototypes is refused or comes back as it was.
func FuzzPrototypes(f *testing.F) {
	content, err := Encode(prototype.New(prototype.Spec{Classes: 3, Clusters: 2, Channels: 1, Side: 8, Rounds: 2}), "b00")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(content)
	f.Add(content[:len(content)-4])
	f.Fuzz(func(t *testing.T, content []byte) {
		c, err := Decode(content)
		if err != nil {
			return
		}
		if len(c.Pixels) != c.Spec.Classes*c.Spec.Clusters*c.Spec.Pixels() || len(c.Weights) != c.Spec.Classes*c.Spec.Clusters {
			t.Fatalf("%d pixels and %d weights for %+v", len(c.Pixels), len(c.Weights), c.Spec)
		}
		for class := range c.Spec.Classes {
			if k := chooseCluster(c, class, 0.5); k < 0 || k >= c.Spec.Clusters {
				t.Fatalf("cluster %d of %d", k, c.Spec.Clusters)
			}
		}
	})
}

func TestChooseCluster(t *testing.T) {
	c := prototype.New(prototype.Spec{Classes: 2, Clusters: 3, Channels: 1, Side: 2, Rounds: 1})
	copy(c.Weights, []float32{0, 0, 1, 0.25, 0.5, 0.25})
	for _, tc := range []struct {
		class int
		u     float64
		want  int
	}{{0, 0, 2}, {0, 0.999999, 2}, {1, 0, 0}, {1, 0.2499, 0}, {1, 0.25, 1}, {1, 0.7499, 1}, {1, 0.75, 2}, {1, 0.999999, 2}} {
		if got := chooseCluster(c, tc.class, tc.u); got != tc.want {
			t.Errorf("class %d at %v: cluster %d, want %d", tc.class, tc.u, got, tc.want)
		}
	}
}
