package device

import "slices"

// Blobs finds the circles across which an image X steps most evenly, down and up. A probe's step is its inner pixel
// less its outer one, where the image's edges repeat. For the mean m and the standard deviation d of a circle's steps,
//
//	contrast = ±m,  score = contrast − Evenness·d.
//
// Y is [plane][circle][sign][BlobValues]: the row, column, contrast and score of the first pixel with the highest score
// that is not on the image's border, or zeros if no score is positive. Row and column move by up to half a pixel, to the
// peak of the parabola through their neighbours' scores.
type Blobs struct {
	Y, X Value
	*BlobSearch
}

// BlobValues is how many values [Blobs] has for one blob.
const BlobValues = 4

// A BlobSearch is what [Blobs] is given.
type BlobSearch struct {
	Planes   [][]float32 // each weighs the image's channels
	Circles  [][]Probe   // of one length
	Evenness float32
}

// A Probe is two pixels, as the rows and columns from a circle's centre.
type Probe struct{ Inner, Outer [2]int32 }

// Blobs is the vector of the best blobs of an image.
func (b *Builder) Blobs(x Value, s BlobSearch) Value {
	if len(s.Planes) == 0 || len(s.Circles) == 0 ||
		slices.ContainsFunc(s.Planes, func(weights []float32) bool { return len(weights) != b.Shape(x).C }) ||
		slices.ContainsFunc(s.Circles, func(c []Probe) bool { return len(c) == 0 || len(c) != len(s.Circles[0]) }) {
		b.fail("a search for blobs needs planes of %d weights, and circles of equally many probes", b.Shape(x).C)
	}
	y := b.value(Shape{len(s.Planes) * len(s.Circles) * 2 * BlobValues, 1, 1})
	return b.record(y, &Blobs{Y: y, X: x, BlobSearch: &s})
}

func (o *Blobs) Reads() []Value      { return []Value{o.X} }
func (o *Blobs) Writes() []Value     { return []Value{o.Y} }
func (o *Blobs) backward(r *reverse) { r.refuse(o.Y, "a search for blobs has no gradient") }
