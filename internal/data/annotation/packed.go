package annotation

import (
	"encoding/binary"
	"math"

	"github.com/dploda/dploda/internal/data/regions"
)

// Packed is an annotation in few bytes: the label and length of each run of a mask, or the kind
// and coordinates of each box. The empty one has no regions.
type Packed string

func packMask(mask []uint8) Packed {
	var b []byte
	for first, i := 0, 1; i <= len(mask); i++ {
		if i == len(mask) && mask[first] != 0 || i < len(mask) && mask[i] != mask[first] {
			b, first = binary.AppendUvarint(append(b, mask[first]), uint64(i-first)), i
		}
	}
	return Packed(b)
}

func packBoxes(objects []regions.Object) Packed {
	var b []byte
	for _, o := range objects {
		b = append(b, uint8(o.Kind))
		for _, v := range []float32{o.Top, o.Left, o.Bottom, o.Right} {
			b = binary.LittleEndian.AppendUint32(b, math.Float32bits(v))
		}
	}
	return Packed(b)
}

// Unpack needs the size of the image, and Spec.Boxes.
func (p Packed) Unpack(h, w int, boxes bool) regions.Annotation {
	b := []byte(p)
	if boxes {
		var objects []regions.Object
		for ; len(b) > 0; b = b[17:] {
			v := func(i int) float32 { return math.Float32frombits(binary.LittleEndian.Uint32(b[1+4*i:])) }
			objects = append(objects, regions.Object{Kind: int(b[0]), Box: regions.Box{Top: v(0), Left: v(1), Bottom: v(2), Right: v(3)}})
		}
		return regions.FromBoxes(h, w, objects)
	}
	mask := make([]uint8, h*w)
	for at := 0; len(b) > 0; {
		n, size := binary.Uvarint(b[1:])
		for i := at; b[0] != 0 && i < at+int(n); i++ {
			mask[i] = b[0]
		}
		at, b = at+int(n), b[1+size:]
	}
	return regions.FromMask(h, w, mask)
}
