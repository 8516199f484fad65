package latent

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/nn/draws"
)

// TestACacheChangesNoBit, also where a fit begins again with other noise, and for an image beyond its room.
func TestACacheChangesNoBit(t *testing.T) {
	const n, sigma = 40, 0.5
	s := Choose(shape, 2, 2, n, sigma)
	cache := NewCache(New(s, sigma), n-1)
	for attempt := range uint16(2) {
		m, reads := New(s, sigma), 0
		for round := range Rounds {
			if err := cache.SetState(m.State()); err != nil {
				t.Fatal(err)
			}
			want := normals(random.Stream(uint64(round), attempt, draws.Noise), s.Dim())
			got := slices.Clone(want)
			for i := range n {
				m.Contribute(clip.NewVector(want), image(i), i%2)
				cache.Contribute(clip.NewVector(got), i, i%2, func() []float32 { reads++; return image(i) })
			}
			if !slices.Equal(got, want) {
				t.Fatalf("attempt %d has another sum in round %d", attempt, round)
			}
			if err := m.Update(round, want); err != nil {
				t.Fatal(err)
			}
		}
		if most := 4*(n-1) + Rounds; reads > most {
			t.Errorf("images are read %d times, want at most %d", reads, most)
		}
	}
}
