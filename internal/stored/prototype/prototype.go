// Package prototype computes class-prototype images: for each class a few
// cluster means of pooled images, which condition the diffusion model through
// an extra input channel. The idea is close to DP-FETA's central images; with
// sums released under differential privacy it is k-means by noisy sums and
// counts (Blum, Dwork, McSherry, Nissim, "Practical privacy: the SuLQ
// framework", 2005, section 4.2).
//
// The package knows no privacy: it says what one example contributes to the
// sums, and makes centres of sums, however those were released.
//
// Deprecated: use the mixture, which `dploda init` configures (docs/other-methods.md).
package prototype

import (
	"fmt"
	"math"
)

// Spec is the public shape of a set of prototypes.
type Spec struct {
	Classes  int `json:"classes"`
	Clusters int `json:"clusters"` // centres a class
	Channels int `json:"channels"` // of the images: 1 for grey, 3 for RGB; or of their latents
	Side     int `json:"side"`     // pooled images are Side x Side
	Rounds   int `json:"rounds"`   // releases: one of class means, then Rounds-1 of cluster means
	// Centred sums take 2p - 1 for a pixel p. It is for latents, which lie around the middle of the
	// range: that middle would take up most of a contribution's norm. Centres are pixels either way.
	Centred bool `json:"centred,omitempty"`
}

// summand is what a pixel adds to a sum.
func (s Spec) summand(pixel float32) float32 {
	if s.Centred {
		return float32(2*pixel) - 1
	}
	return pixel
}

// pixel is the inverse of summand.
func (s Spec) pixel(mean float64) float32 {
	if s.Centred {
		return float32(mean+1) / 2
	}
	return float32(mean)
}

// PixelNoise is the noise in a pixel of the mean of so many images, if their sums have that
// standard deviation.
func (s Spec) PixelNoise(noise, images float64) float64 {
	return noise / images / float64(s.summand(1)-s.summand(0))
}

// Validate reports the first impossible value.
func (s Spec) Validate() error {
	switch {
	case s.Classes < 1:
		return fmt.Errorf("prototypes need at least one class, not %d", s.Classes)
	case s.Clusters < 1 || s.Clusters > 64:
		return fmt.Errorf("prototypes.clusters must be 1 to 64, not %d", s.Clusters)
	case s.Rounds < 1 || s.Rounds > 32:
		return fmt.Errorf("prototypes.rounds must be 1 to 32, not %d", s.Rounds)
	case s.Channels < 1 || s.Channels > 64:
		return fmt.Errorf("prototypes are images of 1 to 64 channels, not %d", s.Channels)
	case s.Side < 2 || s.Side > 64:
		return fmt.Errorf("prototypes are pooled to a side of 2 to 64 pixels, not %d", s.Side)
	}
	return nil
}

// Pixels is the number of coordinates of one prototype.
func (s Spec) Pixels() int { return s.Channels * s.Side * s.Side }

// size is the norm of a prototype whose pixels are all 1.
func (s Spec) size() float64 { return float64(math.Sqrt(float64(s.Channels)) * float64(s.Side)) }

// Dim is the number of coordinates of the vector of sums: for each class and
// cluster the summed pixels and, last, the weighted count.
func (s Spec) Dim() int { return s.Classes * s.Clusters * (s.Pixels() + 1) }

// CountWeight is the value that one example adds to its cluster's count
// coordinate. A larger one buys a better count for noise on the pixels; this
// one is about a third of a drawn image's norm.
func (s Spec) CountWeight() float64 { return 0.1 * s.size() }

// LeastCount is the number of images above which a cluster's released count, with
// noise of the given standard deviation in the sums' units, stands clear of it: a
// cluster of fewer is begun anew.
func (s Spec) LeastCount(noise float64) float64 { return 4 * noise / s.CountWeight() }

// Norm is the L2 bound that a contribution is clipped to: an image of mean
// square 0.16 (a third of full ink) together with its count. A photograph is brighter
// and is shortened, pixels and count alike.
func (s Spec) Norm() float64 {
	ink := 0.4 * s.size()
	// Each product is rounded, so that every machine finds the same bound.
	return math.Sqrt(float64(ink*ink) + float64(s.CountWeight()*s.CountWeight()))
}

// Pool averages each of an image's c channels of h x w bytes (CHW) to side x side
// values in [0, 1], by area. Pixels that side does not divide are shared in
// proportion.
func Pool(image []uint8, c, h, w, side int) []float32 {
	out := make([]float32, 0, c*side*side)
	for ch := range c {
		out = pool(out, image[ch*h*w:(ch+1)*h*w], h, w, side)
	}
	return out
}

// PoolLatent is Pool of a latent, whose values have a variance of about 1: -2 to 2 become 0 to 1.
// It is cut off there before it is pooled, as pixels are.
func PoolLatent(latent []float32, c, h, w, side int) []float32 {
	out, levels := make([]float32, 0, c*side*side), make([]float32, h*w)
	for ch := range c {
		for i, z := range latent[ch*h*w : (ch+1)*h*w] {
			levels[i] = (min(max(z, -2), 2) + 2) * (255.0 / 4)
		}
		out = pool(out, levels, h, w, side)
	}
	return out
}

// pool appends one channel of values from 0 to 255.
func pool[T uint8 | float32](out []float32, channel []T, h, w, side int) []float32 {
	const scale = float32(1) / 255
	across := windows(w, side)
	for _, rows := range windows(h, side) {
		for _, cols := range across {
			var sum float32
			for i, wy := range rows.shares {
				row := channel[(rows.first+i)*w+cols.first:][:len(cols.shares)]
				for j, wx := range cols.shares {
					sum += float32(float32(wy*wx) * float32(row[j]))
				}
			}
			out = append(out, float32(sum*scale)/float32(rows.length*cols.length))
		}
	}
	return out
}

// A window is the pixels that go into one pooled pixel, in one direction.
type window struct {
	first  int
	shares []float32
	length float32
}

// windows cuts n pixels into side windows.
func windows(n, side int) []window {
	all, shares := make([]window, side), make([]float32, 0, n+side)
	for o := range all {
		from, to := float32(o*n)/float32(side), float32((o+1)*n)/float32(side)
		begin := len(shares)
		for p := int(from); p < n && float32(p) < to; p++ {
			shares = append(shares, min(to, float32(p+1))-max(from, float32(p)))
		}
		all[o] = window{int(from), shares[begin:], to - from}
	}
	return all
}

// Channel fills dst with a centre as the network takes it: [0, 1] becomes
// [-1, 1], so that the zeros of an absent prototype lie in the middle.
func Channel(dst, center []float32) {
	for i, p := range center {
		dst[i] = float32(2*p) - 1
	}
}
