package device

import "unsafe"

// Warp decodes and augments an image. Pixels has its bytes, which stand for -1 to 1, and Map is a
// [github.com/dploda/dploda/internal/device/numeric/warp.Similarity].
type Warp struct{ Y, Pixels, Map Value }

// WarpedInput is an image that [SetBytes] sets, under the map {4,1,1}. Its upload is a quarter of an [Builder.Input]'s.
func (b *Builder) WarpedInput(name string, shape Shape, similarity Value) Value {
	b.checkShape("map", similarity, Shape{4, 1, 1})
	pixels, y := b.Input(name, Shape{words(shape.Len()), 1, 1}), b.value(shape)
	return b.record(y, &Warp{Y: y, Pixels: pixels, Map: similarity})
}

// SetBytes sets a lane of a [Builder.WarpedInput]. Four bytes travel as the bits of one float32, which devices only copy.
func SetBytes(s Stream, name string, lane int, pixels []uint8) error {
	if at := unsafe.Pointer(unsafe.SliceData(pixels)); len(pixels)%4 == 0 && uintptr(at)%4 == 0 {
		return s.SetInput(name, lane, unsafe.Slice((*float32)(at), len(pixels)/4))
	}
	aligned := make([]float32, words(len(pixels)))
	copy(Bytes(aligned), pixels)
	return s.SetInput(name, lane, aligned)
}

// Bytes is the memory of an input that [SetBytes] has set, with its padding.
func Bytes(input []float32) []uint8 {
	return unsafe.Slice((*uint8)(unsafe.Pointer(unsafe.SliceData(input))), 4*len(input))
}

func words(bytes int) int { return (bytes + 3) / 4 }

func (o *Warp) Reads() []Value      { return []Value{o.Pixels, o.Map} }
func (o *Warp) Writes() []Value     { return []Value{o.Y} }
func (o *Warp) backward(r *reverse) { r.refuse(o.Y, "a warp has no gradient") }
