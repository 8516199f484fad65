package codec

import (
	"encoding/binary"
	"errors"
	"math"
)

// tiffTypeSizes are the bytes of a value of each type. Those from 16 on are BigTIFF's.
var tiffTypeSizes = map[uint16]uint64{1: 1, 2: 1, 3: 2, 4: 4, 5: 8, 6: 1, 7: 1, 8: 2, 9: 4, 10: 8, 11: 4, 12: 8, 13: 4, 16: 8, 17: 8, 18: 8}

// fromBigTIFF appends classic directories to a BigTIFF file, and gives it a classic header. Its
// pixels stay where they are: no file that is read needs offsets of more than 32 bits.
func fromBigTIFF(content []byte) ([]byte, error) {
	var order interface {
		binary.ByteOrder
		binary.AppendByteOrder
	} = binary.LittleEndian
	if content[0] == 'M' {
		order = binary.BigEndian
	}
	size := uint64(len(content))
	if size < 16 {
		return nil, errTruncated
	}
	const entrySize, long = 20, 4
	out, link, room := content, 4, int64(size) // room is for entries and their values, unless they overlap
	for at := order.Uint64(content[8:]); at != 0; {
		if at > size-16 || order.Uint64(content[at:]) > min((size-at-16)/entrySize, math.MaxUint16) {
			return nil, errTruncated
		}
		end := at + 8 + entrySize*order.Uint64(content[at:])
		var entries []byte
		for e := at + 8; e < end; e += entrySize {
			kind, n, values := order.Uint16(content[e+2:]), order.Uint64(content[e+4:]), e+12
			width := tiffTypeSizes[kind]
			if width == 0 {
				continue
			}
			if n > 8/width {
				values = order.Uint64(content[values:])
			}
			if values > size || n > (size-values)/width {
				return nil, errTruncated
			}
			if kind >= 16 {
				if room -= int64(n * width); room < -int64(size) { // those within entries count twice
					return nil, errOverlap
				}
				from := values
				values, kind, width = uint64(len(out)), long, 4
				for i := range n {
					out = order.AppendUint32(out, uint32(min(order.Uint64(content[from+8*i:]), math.MaxUint32)))
				}
			}
			field := order.AppendUint32(nil, uint32(values))
			if n*width <= 4 {
				clear(field)
				copy(field, out[values:][:n*width])
			}
			entries = append(order.AppendUint32(order.AppendUint16(append(entries, content[e:e+2]...), kind), uint32(n)), field...)
		}
		if room -= int64(end + 8 - at); room < -int64(size) {
			return nil, errOverlap
		}
		at = order.Uint64(content[end:])
		order.PutUint32(out[link:], uint32(len(out)))
		out = append(order.AppendUint16(out, uint16(len(entries)/12)), entries...)
		link, out = len(out), order.AppendUint32(out, 0)
	}
	if link == 4 {
		return nil, errors.New("has no pixels")
	}
	order.PutUint16(out[2:], 42)
	return out, nil
}
