package prototype

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/format/floatbits"
)

// Centers are the prototypes after some rounds. The zero round (no sums seen)
// has one empty centre a class.
type Centers struct {
	Spec    Spec
	Round   int       // releases taken in
	Pixels  []float32 // [class][cluster][channel][side*side], in [0, 1]
	Weights []float32 // [class][cluster], each class sums to 1
}

// New returns the centres before any release: they hold nothing of the data.
func New(s Spec) *Centers {
	c := &Centers{Spec: s,
		Pixels:  make([]float32, s.Classes*s.Clusters*s.Pixels()),
		Weights: make([]float32, s.Classes*s.Clusters)}
	for i := range c.Weights {
		c.Weights[i] = 1 / float32(s.Clusters)
	}
	return c
}

// Center is the pixels of one prototype; it may be read only.
func (c *Centers) Center(class, cluster int) []float32 {
	n := c.Spec.Pixels()
	at := (class*c.Spec.Clusters + cluster) * n
	return c.Pixels[at : at+n]
}

// Nearest is the cluster of the class whose centre is closest to the pooled
// image; in round 0, when there are none, cluster 0.
func (c *Centers) Nearest(pooled []float32, class int) int {
	best, bestDistance := 0, float32(math.MaxFloat32)
	if c.Round == 0 {
		return 0
	}
	for k := range c.Spec.Clusters {
		if c.Weights[class*c.Spec.Clusters+k] == 0 {
			continue // nothing is sampled of it
		}
		var distance float32
		for i, p := range c.Center(class, k) {
			d := p - pooled[i]
			distance += float32(d * d)
		}
		if distance < bestDistance {
			best, bestDistance = k, distance
		}
	}
	return best
}

// Contribute adds one image's part in the sums to dst, of Spec.Dim()
// coordinates: its pixels and its count, at its class and nearest cluster. It
// returns the range that it changed.
func (c *Centers) Contribute(dst, pooled []float32, class int) (from, to int) {
	n := c.Spec.Pixels() + 1
	from = (class*c.Spec.Clusters + c.Nearest(pooled, class)) * n
	for i, p := range pooled {
		dst[from+i] += c.Spec.summand(p)
	}
	dst[from+n-1] += float32(c.Spec.CountWeight())
	return from, from + n
}

// Update makes the next round's centres of released sums. noise is the
// standard deviation of one released coordinate, in the sums' units: a cluster
// whose count does not stand clear of it is begun anew beside a larger one, and after
// the last round left out.
func (c *Centers) Update(sums []float64, noise float64) error {
	if len(sums) != c.Spec.Dim() {
		return fmt.Errorf("prototypes take %d sums, not %d", c.Spec.Dim(), len(sums))
	}
	c.Round++
	for class := range c.Spec.Classes {
		if c.Round == 1 {
			c.begin(sums, class)
		} else {
			c.improve(sums, class, noise)
		}
	}
	return nil
}

// begin lets all clusters of a class lean away from its mean.
func (c *Centers) begin(sums []float64, class int) {
	c.mean(sums, class, 0)
	for k := 1; k < c.Spec.Clusters; k++ {
		copy(c.Center(class, k), c.Center(class, 0))
	}
	for k := 0; min(c.Spec.Clusters, c.Spec.Rounds) > 1 && k < c.Spec.Clusters; k++ {
		lean(c.Center(class, k), c.Spec.Side, k, step)
	}
}

// improve moves the clusters of a class to the means of their images.
func (c *Centers) improve(sums []float64, class int, noise float64) {
	counts := make([]float64, c.Spec.Clusters)
	var large, small []int
	for k := range counts {
		if counts[k] = c.count(sums, class, k); counts[k] > c.Spec.LeastCount(noise) {
			c.mean(sums, class, k)
			large = append(large, k)
		} else {
			small = append(small, k)
		}
	}
	slices.SortStableFunc(large, func(a, b int) int { return cmp.Compare(counts[b], counts[a]) })
	if c.Round == c.Spec.Rounds {
		c.weigh(class, counts, large)
		return
	}
	for i, k := range small {
		if len(large) == 0 {
			return // they stay as they were
		}
		from := c.Center(class, large[i%len(large)])
		copy(c.Center(class, k), from)
		lean(c.Center(class, k), c.Spec.Side, k, step)
		if i < len(large) {
			lean(from, c.Spec.Side, k, -step)
		}
	}
}

// weigh sets how often each cluster of a class is sampled: as often as images are like it.
// Those that are brighter than Norm allows for were shortened, and so was their count.
func (c *Centers) weigh(class int, counts []float64, large []int) {
	weights := c.Weights[class*c.Spec.Clusters:][:c.Spec.Clusters]
	for k := range weights {
		within(c.Center(class, k))
	}
	if len(large) == 0 {
		return // all alike
	}
	clear(weights)
	total := 0.0
	for _, k := range large {
		square := float64(c.Spec.CountWeight() * c.Spec.CountWeight())
		for _, p := range c.Center(class, k) {
			v := float64(c.Spec.summand(p))
			square += float64(v * v)
		}
		counts[k] = float64(counts[k] * max(1, math.Sqrt(square)/c.Spec.Norm()))
		total += counts[k]
	}
	for _, k := range large {
		weights[k] = float32(counts[k] / total)
	}
}

func (c *Centers) count(sums []float64, class, k int) float64 {
	n := c.Spec.Pixels() + 1
	return sums[(class*c.Spec.Clusters+k)*n+n-1] / c.Spec.CountWeight()
}

// mean sets a centre to its sum over its count.
func (c *Centers) mean(sums []float64, class, k int) {
	n := c.Spec.Pixels() + 1
	at := (class*c.Spec.Clusters + k) * n
	count := max(1, c.count(sums, class, k))
	for i := range c.Center(class, k) {
		c.Center(class, k)[i] = c.Spec.pixel(sums[at+i] / count)
	}
	within(c.Center(class, k))
}

// within brings a centre back to what pixels can be.
func within(center []float32) {
	for i, p := range center {
		center[i] = min(1, max(0, p))
	}
}

// step is how far a cluster leans in each pixel.
const step = 0.07

// lean moves a centre away from others that begin at the same place, in the cluster's own
// direction: up or down in each ninth of the image, by a hash; every second cluster goes the other
// way. All directions have one length, so that the images are shared out by the way in which they
// differ from their mean.
func lean(center []float32, side, k int, by float32) {
	signs := uint64(k/2+2) * 0x9E3779B97F4A7C15 >> 55
	if k%2 == 1 {
		by = -by
	}
	for i := range center {
		y, x := i/side%side, i%side
		if signs>>(3*(3*y/side)+3*x/side)&1 == 0 {
			center[i] -= by
		} else {
			center[i] += by
		}
	}
}

// headerBytes hold the Spec and the round.
const headerBytes = 24

// MarshalBinary encodes the centres exactly (little endian).
func (c *Centers) MarshalBinary() ([]byte, error) {
	out := make([]byte, 0, headerBytes+4*(len(c.Pixels)+len(c.Weights)))
	for _, v := range []int{c.Spec.Classes, c.Spec.Clusters, c.Spec.Channels, c.Spec.Side, c.Spec.Rounds, c.Round} {
		out = binary.LittleEndian.AppendUint32(out, uint32(v))
	}
	return floatbits.Append(floatbits.Append(out, c.Pixels), c.Weights), nil
}

// UnmarshalBinary reads what MarshalBinary wrote; the Spec in it must be ours.
func (c *Centers) UnmarshalBinary(data []byte) error {
	want := headerBytes + 4*(len(c.Pixels)+len(c.Weights))
	if len(data) != want {
		return fmt.Errorf("prototypes of %d bytes, want %d", len(data), want)
	}
	word := func(i int) int { return int(binary.LittleEndian.Uint32(data[4*i:])) }
	if got := (Spec{word(0), word(1), word(2), word(3), word(4), c.Spec.Centred}); got != c.Spec {
		return fmt.Errorf("prototypes of shape %+v, want %+v", got, c.Spec)
	}
	c.Round = word(5)
	at := headerBytes + 4*len(c.Pixels)
	if err := floatbits.Read(c.Pixels, data[headerBytes:at]); err != nil {
		return err
	}
	return floatbits.Read(c.Weights, data[at:])
}
