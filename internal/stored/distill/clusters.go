// Package distill paints images from released statistics. Each class's private images are
// clustered in a public encoder's features, by k-means on noisy sums, and an image is then changed
// until its features point where a cluster's mean does (feature inversion: Mahendran, Vedaldi 2015,
// arXiv 1412.0035). The package knows neither ε nor noise generators, and all machines compute
// the same bits with it.
//
// Deprecated: use the guide's encoder, which `dploda init --hours` configures (docs/other-methods.md).
package distill

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/format/floatbits"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/stored/prototype" //lint:ignore SA1019 released configs need it
)

// Spec is the public shape of the clusters.
type Spec struct {
	Classes    int
	PerClass   int // clusters
	Dimensions int // of the encoder
	Channels   int // of the images
}

// An image's block is the direction of its features, a thumbnail, which has the colours that
// features overlook, and a constant that counts it. Their squared lengths add up to less than Norm.
const (
	directionLength = 0.9
	thumbnailLength = 0.4 // at most
	countWeight     = 0.17

	thumbnailSide = 8
	// thumbnailContrast is the root mean square of the distance from grey, in [0, 1], beyond
	// which a thumbnail is toned down.
	thumbnailContrast = 0.3
)

// Norm is the length to which contributions are clipped.
const Norm = 1

func (s Spec) thumbnail() device.Shape {
	return device.Shape{C: s.Channels, H: thumbnailSide, W: thumbnailSide}
}

// thumbnailUnit is what the way from black to white is in a block.
func (s Spec) thumbnailUnit() float64 {
	return thumbnailLength / thumbnailContrast / math.Sqrt(float64(s.thumbnail().Len()))
}

func (s Spec) block() int { return s.Dimensions + s.thumbnail().Len() + 1 }

// Dim is the length of a contribution: a block for each cluster of each class.
func (s Spec) Dim() int { return s.Classes * s.PerClass * s.block() }

// LeastCount is the number of images above which a cluster stands clear of noise of such a
// standard deviation, by four of them.
func LeastCount(noise float64) float64 { return 4 * noise / countWeight }

// Affordable is how many clusters a class of so many images can have before the noise shows in
// their pictures.
func Affordable(images int, noise float64) int {
	const imagesPerNoise, fewest, most = 160, 100, 64
	return min(max(1, int(float64(images)/max(imagesPerNoise*noise, fewest))), most)
}

// emphasis weighs whitened features. Whitening gives the last directions, which are faint textures,
// the weight of the first, which are shapes; this takes some of that back.
func emphasis(dimensions int) []float32 {
	const leading = 8 // directions that count about alike
	e := make([]float32, dimensions)
	for i := range e {
		e[i] = float32(1 / math.Sqrt(math.Sqrt(float64(i+leading))))
	}
	return e
}

// Clusters hold released values alone.
type Clusters struct {
	Spec
	sums  []float32 // blocks, by class and cluster
	noise float32   // the standard deviation of each
}

func (c *Clusters) sum(class, cluster int) []float32 {
	return c.sums[(class*c.PerClass+cluster)*c.block():][:c.block()]
}

func count(block []float32) float64 { return float64(block[len(block)-1]) / countWeight }

// Clustering is k-means in rounds. An image joins the cluster that differs from its class's mean in
// the most similar direction. So a cluster that noise has emptied gets a random direction, and with
// it a fair share of the next round, where the nearest mean would leave it empty.
type Clustering struct {
	Clusters
	round      int
	roundNoise float64
	emphasis   []float32
	means      [][]float32   // of each class
	directions [][][]float32 // of its clusters
}

// NewClustering is one before its first round. noise is the standard deviation in each value of a
// released sum.
func NewClustering(s Spec, noise float64) *Clustering {
	c := &Clustering{Clusters: Clusters{Spec: s, sums: make([]float32, s.Dim())}, roundNoise: noise, emphasis: emphasis(s.Dimensions)}
	c.orient()
	return c
}

// orient derives from the sums what images are held against.
func (c *Clustering) orient() {
	c.means, c.directions = c.denoised()
	public := draws.New(draws.SeedKey(0, "clusters"))
	for _, directions := range c.directions {
		for k, d := range directions {
			d = d[:c.Dimensions]
			if dot(d, d) == 0 { // nothing is known yet: split along the leading features
				public.Stream(uint64(k), uint16(c.round), draws.Init).Normals(d)
				for i, e := range c.emphasis {
					d[i] *= float32(e*e) * float32(e*e)
				}
			}
			stretch(d, 1)
			directions[k] = d
		}
	}
}

// Contribute adds an image's block to dst, of Spec.Dim values, and returns where. Goroutines may
// share a Clustering for it.
func (c *Clustering) Contribute(dst, features []float32, image []uint8, shape device.Shape, class int) (from, to int) {
	x := make([]float32, c.Dimensions, c.block())
	for i, e := range c.emphasis {
		x[i] = e * features[i]
	}
	stretch(x, directionLength)
	from = (class*c.PerClass + c.nearest(x, class)) * c.block()

	thumbnail, unit := prototype.Pool(image, shape.C, shape.H, shape.W, thumbnailSide), float32(c.thumbnailUnit())
	for i, v := range thumbnail {
		thumbnail[i] = unit * (v - 0.5)
	}
	if dot(thumbnail, thumbnail) > thumbnailLength*thumbnailLength {
		stretch(thumbnail, thumbnailLength)
	}
	kernel.AddScaled(dst[from:][:c.block()], 1, append(append(x, thumbnail...), countWeight))
	return from, from + c.block()
}

func (c *Clustering) nearest(x []float32, class int) (cluster int) {
	off, best := slices.Clone(x), math.Inf(-1)
	kernel.AddScaled(off, -1, c.means[class][:len(off)])
	for k, d := range c.directions[class] {
		if along := dot(d, off); along > best {
			cluster, best = k, along
		}
	}
	return cluster
}

// Update takes in the released sum of a round.
func (c *Clustering) Update(round int, sum []float32) error {
	if round != c.round || len(sum) != len(c.sums) {
		return fmt.Errorf("clusters of %d values in round %d cannot take %d values of round %d", len(c.sums), c.round, len(sum), round)
	}
	// Once clusters have settled, their earlier sums average some noise away.
	const settled, memory = 2, 0.5
	var kept float32
	if round >= settled {
		kept = memory
	}
	kernel.Combine(c.sums, kept, c.sums, 1, sum)
	for i := range c.sums {
		c.sums[i] /= 1 + kept
	}
	old := float64(kept * c.noise)
	c.noise = float32(math.Sqrt(float64(old*old)+float64(c.roundNoise*c.roundNoise)) / float64(1+kept))
	c.round++
	c.orient()
	return nil
}

// State is all that Update has changed, in canonical bytes.
func (c *Clustering) State() []byte {
	head := binary.LittleEndian.AppendUint32(nil, uint32(c.round))
	return floatbits.Append(binary.LittleEndian.AppendUint32(head, math.Float32bits(c.noise)), c.sums)
}

// SetState takes the State of a clustering of the same Spec.
func (c *Clustering) SetState(state []byte) error {
	if len(state) < 8 || floatbits.Read(c.sums, state[8:]) != nil {
		return errors.New("the clusters' state is of another shape than this run's")
	}
	c.round, c.noise = int(binary.LittleEndian.Uint32(state)), math.Float32frombits(binary.LittleEndian.Uint32(state[4:]))
	c.orient()
	return nil
}

// dot runs over a, which b may exceed.
func dot(a, b []float32) (sum float64) {
	b = b[:len(a)]
	for i, v := range a {
		sum += float64(float64(v) * float64(b[i]))
	}
	return sum
}

// stretch gives x a length, unless it has none.
func stretch(x []float32, length float64) {
	if square := dot(x, x); square != 0 {
		scale(x, length/math.Sqrt(square))
	}
}

func scale(x []float32, factor float64) {
	for i, v := range x {
		x[i] = float32(float64(v) * factor)
	}
}
