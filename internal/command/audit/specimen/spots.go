package specimen

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/draws"
)

// withSpots gives each image of the first class a white disc in a black ring, and each of the second class the reverse.
// The mixture describes only the spots that tell a class. Without one, a canary would add nothing to that sum, and the
// attack could not show that the sum has its noise.
func withSpots(data dataset.Dataset) (dataset.Dataset, error) {
	const disc, ring = 3, 5 // radii
	c, h, w := data.Shape()
	random := draws.New(draws.SeedKey(1, "spots")).Stream(0, 0, draws.Regions)
	pixels, labels := make([]uint8, 0, data.Len()*c*h*w), make([]uint16, data.Len())
	for i := range labels {
		labels[i] = uint16(data.Label(i))
		row, column := ring+random.Intn(h-2*ring), ring+random.Intn(w-2*ring)
		for j, v := range data.Image(i) {
			y, x := j/w%h-row, j%w-column
			if square := y*y + x*x; labels[i] < 2 && square <= ring*ring {
				if v = 0; (square <= disc*disc) == (labels[i] == 0) {
					v = 255
				}
			}
			pixels = append(pixels, v)
		}
	}
	return dataset.NewMemory(c, h, w, data.Classes(), pixels, labels)
}
