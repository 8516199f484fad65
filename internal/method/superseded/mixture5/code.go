package mixture5

import (
	"cmp"
	"slices"

	"github.com/dploda/dploda/internal/numeric/dct"
	"github.com/dploda/dploda/internal/numeric/linalg"
)

// An image's terms are the DCT of its thumbnail, along the channels too, and then, given an encoder, that of its map of tokens.
// Its code is the terms that vary most in any kind of image, weighted.

const (
	maxPixelTerms, maxTokenTerms = 1024, 3072
	chromaWeight                 = 2
	chromaRank                   = 2.5 // a chroma's frequencies are ranked as if they were this many times as high
)

// A coder is public. Goroutines may share it.
type coder struct {
	terms   []int     // of the code; those of the thumbnail are first
	weights []float32 // likewise
	pixels  int       // the number of the thumbnail's
	dct     *dct.Transform
}

func (s spec) codeLen() int {
	return min(s.shape().Len(), maxPixelTerms) + min(s.Map.Len(), maxTokenTerms)
}

func frequency(i, rows, columns int) float32 {
	u, v := float32(i/columns%rows)/float32(rows), float32(i%columns)/float32(columns)
	return linalg.Sqrt(float32(u*u) + float32(v*v))
}

func newCoder(s spec) *coder {
	image := s.shape()
	ranks, weights := make([]float32, image.Len()+s.Map.Len()), slices.Repeat([]float32{1}, image.Len()+s.Map.Len())
	// Both parts have about the norm of one token.
	linalg.Scale(weights[image.Len():], 1/linalg.Sqrt(float32(s.Map.Grid[0]*s.Map.Grid[1])))
	for i := range image.Len() {
		ranks[i] = frequency(i, image.H, image.W)
		if weights[i] = float32(3.5 * linalg.Sqrt((ranks[i]+0.03)/float32(image.Len()))); i >= image.H*image.W {
			ranks[i], weights[i] = chromaRank*ranks[i], chromaWeight*weights[i]
		}
	}
	for i := range s.Map.Len() {
		ranks[image.Len()+i] = (frequency(i/s.Map.Channels, s.Map.Grid[0], s.Map.Grid[1]) + 0.25) * linalg.Sqrt(float32(i%s.Map.Channels+8))
	}
	c := &coder{pixels: min(image.Len(), maxPixelTerms), dct: dct.New(image)}
	c.terms = argsort(ranks[:image.Len()])[:c.pixels]
	for _, i := range argsort(ranks[image.Len():])[:s.codeLen()-c.pixels] {
		c.terms = append(c.terms, image.Len()+i)
	}
	c.weights = gather(weights, c.terms)
	return c
}

// code takes a thumbnail from -1 to 1.
func (c *coder) code(thumbnail, tokenMap []float32) []float32 {
	code := gather(append(c.dct.Forward(thumbnail), tokenMap...), c.terms)
	linalg.Multiply(code, code, c.weights)
	return code
}

// argsort returns the indices of x from its least value on.
func argsort(x []float32) []int {
	order := make([]int, len(x))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(x[a], x[b]) })
	return order
}

// gather takes indices of floats too, as files and states hold them.
func gather[I int | float32](x []float32, indices []I) []float32 {
	some := make([]float32, len(indices))
	for j, i := range indices {
		some[j] = x[int(i)]
	}
	return some
}
