package labels

import (
	"math"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase"
)

// The steps sum three things in turn. Repeats are averaged: they divide the budget, and make the reserve cheap.
// Source: trials, which `go test -bench Table` measures.
const (
	countSteps = 4          // the one-hot rows, by class
	radiusStep = countSteps // a histogram of the products' norms, and which attributes are known together
	steps      = 8          // the others: the outer products of the centred rows

	bins     = 20
	binRatio = 0.8
)

// layout places the attributes in a one-hot row.
type layout struct {
	attributes.Table
	first []int // indicator of each attribute
	width int
}

func newLayout(t attributes.Table) layout {
	l := layout{Table: t}
	for _, a := range t.Schema {
		l.first, l.width = append(l.first, l.width), l.width+len(a.Values)
	}
	return l
}

// row is row i of a matrix whose columns are the indicators.
func (l *layout) row(matrix []float32, i int) []float32 { return matrix[i*l.width:][:l.width] }

// values are attribute j's part of a row.
func (l *layout) values(row []float32, j int) []float32 {
	return row[l.first[j]:][:len(l.Schema[j].Values)]
}

func (l *layout) dim() int {
	return max(len(l.Classes)*(l.width+1), bins+linalg.Triangle(len(l.Schema)), linalg.Triangle(l.width))
}

// countNorm is the norm of a one-hot row with its class.
func (l *layout) countNorm() float32 { return linalg.Sqrt(float32(len(l.Schema) + 1)) }

// edge is a bin's upper one. The first is the largest norm that a centred row's outer product can have.
func (l *layout) edge(bin int) float32 {
	edge := float32(2 * len(l.Schema))
	for range bin {
		edge *= binRatio
	}
	return edge
}

// A query is what workers know of a step. All of it follows from released sums.
type query struct {
	layout
	step   int32
	means  []float32 // [class][indicator]
	radius float32   // to which products are clipped
}

func newQuery(l layout) *query {
	return &query{layout: l, means: make([]float32, len(l.Classes)*l.width), radius: l.edge(0)}
}

func (q *query) fields() phase.Fields { return phase.Fields{&q.step, q.means, &q.radius} }

// contribute writes a unit's vector, of means over its images. task.Blocks clips it to a norm of 1.
func (q *query) contribute(dst *clip.Vector, w *phase.Worker, images []uint32) {
	if q.step < countSteps {
		q.count(dst, w, images)
		return
	}
	var products []float32
	if q.step > radiusStep {
		products = dst.Block(0, linalg.Triangle(q.width))
	} else {
		products = make([]float32, linalg.Triangle(q.width)) // only their norm is contributed
	}
	for _, i := range images {
		linalg.AddOuter(products, q.Schema.Centred(w.Attributes(int(i)), q.row(q.means, w.Data.Label(int(i)))))
	}
	if q.step > radiusStep {
		linalg.Scale(products, 1/(q.radius*float32(len(images))))
		return
	}
	bin, norm := 0, linalg.Norm(products)/float32(len(images))
	for bin+1 < bins && norm <= q.edge(bin+1) {
		bin++
	}
	clear(products)
	block := dst.Block(0, bins+linalg.Triangle(len(q.Schema)))
	block[bin] = 1 / math.Sqrt2
	pairs, known := block[bins:], make([]float32, len(q.Schema))
	for _, i := range images {
		for j, value := range w.Attributes(int(i)) {
			if value != attributes.Unknown {
				known[j] = 1
			}
		}
		linalg.AddOuter(pairs, known)
		clear(known)
	}
	linalg.Scale(pairs, 1/(math.Sqrt2*float32(len(known)*len(images))))
}

// count has a block for each class: the counts of the values, and then its own.
func (q *query) count(dst *clip.Vector, w *phase.Worker, images []uint32) {
	weight := 1 / (q.countNorm() * float32(len(images)))
	for _, i := range images {
		from := w.Data.Label(int(i)) * (q.width + 1)
		block := dst.Block(from, from+q.width+1)
		for j, value := range w.Attributes(int(i)) {
			if value != attributes.Unknown {
				q.values(block, j)[value] += weight
			}
		}
		block[q.width] += weight
	}
}
