package mixture

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// kinds are the blocks that a code may have, in its order. Images start from the thumbnail, and the others are their targets.
var kinds = []blockType{thumbnails, tokenMaps}

// A blockType is all that the mixture knows of one way to describe an image.
type blockType struct {
	name string
	// choose returns the settings that a signal pays for, or nil if the run has no such block. The file stores them as JSON.
	choose func(r *phase.Run, s spec, signal float64) any
	// open returns nil if the settings are impossible.
	open func(s spec, settings json.RawMessage) *block
}

// A block is a part of a code's terms. Together they vary by a norm of about 1, and the first vary most.
type block struct {
	name     string
	from, to int // in a code

	subject string // for people, in the plural
	terms   int
	weight  float32 // its variance in a sum, relative to the other blocks'
	// decode returns what the sampler gets for some terms.
	decode  func(terms []float32) []float32
	tensors []safetensors.Tensor // for readers of the tensors alone
	// network, unless nil, computes a vector of each image on the device. At most one block of a code has it.
	// Unless fitted, it serves only to be timed.
	network func(r *phase.Run, fitted bool) (statistics.Network, error)
	// read calls a function whose name ends in Reader, by which the conformance suite knows that it sees private images.
	read func(*phase.Run, *phase.Worker) reader
}

// A reader measures private images on a worker.
type reader struct {
	// terms takes the network's vector. Goroutines call it at once.
	terms func(image int, vector []float32) []float32
	// register, unless nil, takes each class's mean terms, on which an image's then depend.
	register func(means [][]float32)
}

func (b *block) of(code []float32) []float32 { return code[b.from:b.to] }

// argsort returns the indices that sort x in ascending order.
func argsort(x []float32) []int {
	order := make([]int, len(x))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(x[a], x[b]) })
	return order
}

// Files and states hold indices as floats.

// floatsOf converts indices to floats, as files and states hold them.
func floatsOf(indices []int) []float32 {
	floats := make([]float32, len(indices))
	for j, i := range indices {
		floats[j] = float32(i)
	}
	return floats
}

func gather(x, indices []float32) []float32 {
	some := make([]float32, len(indices))
	for j, i := range indices {
		some[j] = x[int(i)]
	}
	return some
}

func scatter(x, indices, some []float32) {
	for j, i := range indices {
		x[int(i)] = some[j]
	}
}

func tensor(name string, data []float32, leading ...int) safetensors.Tensor {
	last := len(data)
	for _, n := range leading {
		last /= max(n, 1)
	}
	return safetensors.Tensor{Name: name, Dims: append(leading, last), Data: data}
}

func rows(matrix []float32, width int) [][]float32 {
	return slices.Collect(slices.Chunk(matrix, width))
}

func row(matrix []float32, i, width int) []float32 { return matrix[i*width:][:width] }
