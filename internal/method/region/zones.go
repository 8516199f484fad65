package region

import (
	"slices"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// The zones of an image, for one kind of region. The last two weigh the edge by its normal, which tells on which side the region lies.
const (
	outside = iota // of all regions
	inside
	edge
	edgeDown
	edgeRight
	zones
)

// kindsOf are the kinds of an image's objects, the largest first, or else the number of kinds.
func (m *model) kindsOf(a regions.Annotation) (kinds []int) {
	for _, o := range a.Objects {
		if !slices.Contains(kinds, o.Kind) {
			kinds = append(kinds, o.Kind)
		}
	}
	if kinds == nil {
		return []int{len(m.Kinds)}
	}
	return kinds
}

// A coverage says how much of each cell of a crop the regions take.
type coverage struct {
	all   []float32      // [token]
	kinds [][3][]float32 // of each of the image's kinds: that fraction, and its first moments down and to the right
}

func (f featureMap) cover(a regions.Annotation, kinds []int, box []float32) coverage {
	samples := 4
	if f.encoded() {
		samples = 8
	}
	c, n := coverage{make([]float32, f.tokens()), make([][3][]float32, len(kinds))}, f.tokens()
	var of [regions.MaxKinds + 2]*[3][]float32
	for i, kind := range kinds {
		c.kinds[i] = [3][]float32{make([]float32, n), make([]float32, n), make([]float32, n)}
		of[kind+1] = &c.kinds[i]
	}
	var pixels [2][]int
	for axis, side := range [2]int{a.H, a.W} {
		for i, end := 0, samples*f.grid[axis]; i < end; i++ {
			pixels[axis] = append(pixels[axis], min(int((box[axis]+box[2+axis]*(float32(i)+0.5)/float32(end))*float32(side)), side-1))
		}
	}
	share := 1 / float32(samples*samples)
	for i, y := range pixels[0] {
		for j, x := range pixels[1] {
			if k, token := of[a.Mask[y*a.W+x]], i/samples*f.grid[1]+j/samples; k != nil {
				c.all[token] += share
				k[0][token] += share
				k[1][token] += float32(share * float32(2*(i%samples)+1-samples) / float32(samples))
				k[2][token] += float32(share * float32(2*(j%samples)+1-samples) / float32(samples))
			}
		}
	}
	return c
}

// weights returns the weights of the tokens in each zone, for the i-th of the image's kinds. They are at most about 1.
func (c coverage) weights(i int) (w [zones][]float32) {
	own := c.kinds[i]
	w = [zones][]float32{slices.Clone(c.all), slices.Clone(own[0]), slices.Clone(own[0]), linalg.Scaled(4, own[1]), linalg.Scaled(4, own[2])}
	for t, covered := range own[0] {
		free := float32((1 - c.all[t]) * (1 - c.all[t]))
		w[outside][t], w[inside][t], w[edge][t] = free*free, covered*covered, 4*covered*(1-covered)
	}
	return w
}

// A pool sums the mean features of one kind's zones over crops.
type pool struct {
	sums    []float32 // [zone][feature of the map]
	weights [zones]float32
}

func (f featureMap) newPool() *pool { return &pool{sums: make([]float32, zones*f.dim())} }

// add takes in the tokens of one crop.
func (p *pool) add(f featureMap, tokens []float32, weights [zones][]float32) {
	p.addSums(f, weights, func(dst []float32, zone, layer int) {
		linalg.AddRows(dst, weights[zone], row(tokens, layer, f.tokens()*f.width))
	})
}

// addSums counts a zone fully if it takes about a token or more. weigh replaces zeros by the weighted sum of a layer's tokens.
func (p *pool) addSums(f featureMap, weights [zones][]float32, weigh func(dst []float32, zone, layer int)) {
	const half = 0.25 // of a token, with which a zone counts half
	var edgeMean []float32
	for zone, w := range weights {
		total := linalg.Sum(weights[min(zone, edge)])
		sum, own := row(p.sums, zone, f.dim()), make([]float32, f.dim())
		for layer := range f.layers {
			weigh(row(own, layer, f.width), zone, layer)
		}
		if zone == edge {
			edgeMean = linalg.Scaled(1/(total+1e-6), own)
		} else if zone > edge { // a covariance with the normal, since a crop may hold only one side
			linalg.AddScaled(own, -linalg.Sum(w), edgeMean)
		}
		linalg.AddScaled(sum, 1/(total+half), own)
		p.weights[zone] += total / (total + half)
	}
}
