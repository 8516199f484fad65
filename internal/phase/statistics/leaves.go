package statistics

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/nn/draws"
)

// DeadLeaves is a public image: overlapping discs of random sizes and colours, with grain.
func DeadLeaves(s device.Shape, random *draws.Stream) []float32 {
	image, area := make([]float32, s.Len()), s.H*s.W
	contrast, discs := float32(random.Uniform(0.1, 0.5)), 2<<random.Intn(7)
	light, z := float32(random.Uniform(-0.5, 0.5)), make([]float32, s.C+1)
	for disc := range discs {
		y, x, squaredRadius := random.Intn(s.H), random.Intn(s.W), 2*area/(1+8*disc)
		random.Normals(z)
		for row := range s.H {
			left := squaredRadius - (row-y)*(row-y)
			if left <= 0 {
				continue
			}
			reach := int(math.Sqrt(float64(left - 1)))
			for c := range s.C {
				linalg.Fill(image[c*area+row*s.W:][max(x-reach, 0):min(x+reach+1, s.W)], light+float32(contrast*(z[s.C]+z[c]/3)))
			}
		}
	}
	size, grain := [2]int{s.H, s.W}, make([]float32, area)
	texture.NewBlur(size, size, random.Uniform(0.3, 0.7)).Apply(image, image)
	random.Normals(grain)
	amplitude := linalg.Exp(float32(random.Uniform(-6, -3)))
	for plane := range slices.Chunk(image, area) {
		linalg.AddScaled(plane, amplitude, grain)
	}
	linalg.Clamp(image, 1)
	return image
}
