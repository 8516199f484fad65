package codec

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
)

// bitReader reads the bits of a scan, the highest first.
type bitReader struct {
	data  []byte
	bits  uint64 // those to come, from the top
	n     uint   // how many of them there are
	empty uint   // how many of them lie behind the end of the data, and are 0
}

// mostBits is the length of the longest code plus that of the largest coefficient behind it.
const mostBits = 16 + 16

// fill makes at least 56 bits ready.
func (r *bitReader) fill() {
	if len(r.data) >= 8 {
		next := binary.BigEndian.Uint64(r.data)
		if next&(next&0x7f7f7f7f7f7f7f7f+0x0101010101010101)&0x8080808080808080 == 0 { // no byte is 0xff
			r.bits |= next >> (r.n & 63) // part of a byte comes again with the next fill
			whole := (63 - r.n) / 8
			r.data = r.data[whole:]
			r.n += 8 * whole
			return
		}
	}
	for ; r.n <= 56; r.n += 8 {
		switch {
		case len(r.data) >= 1 && r.data[0] != 0xff:
			r.bits |= uint64(r.data[0]) << (56 - r.n)
			r.data = r.data[1:]
		case len(r.data) >= 2 && r.data[1] == 0: // a 0 follows each 0xff that is no marker
			r.bits |= 0xff << (56 - r.n)
			r.data = r.data[2:]
		default:
			r.empty += 8
		}
	}
}

func (r *bitReader) skip(n uint) {
	r.bits <<= n & 63
	r.n -= n
}

// signed reads a coefficient of size bits (T.81, F.2.2.1): the lower half of its values is negative.
func (r *bitReader) signed(size uint) int32 {
	v, positive := int32(r.bits>>1>>(^size&63)), int32(int64(r.bits)>>63)
	v += (-1<<(size&31) + 1) &^ positive // no branch, for signs are random
	r.skip(size)
	return v
}

// restart passes the marker that must come now, after at most 7 bits that fill the last byte.
func (r *bitReader) restart(marker byte) bool {
	if r.n <= 56 {
		r.fill()
	}
	if r.n < r.empty || r.n-r.empty > 7 || len(r.data) < 2 || r.data[0] != 0xff || r.data[1] != marker {
		return false
	}
	*r = bitReader{data: r.data[2:]}
	return true
}

// shortBits is how many bits are looked up at once.
const shortBits = 10

type huffmanTable struct {
	// code is, for the next bits, a code's length and symbol: 16 times it + the length, or 0
	// where the code is longer.
	code [1 << shortBits]uint16
	// short is, for the next bits, a whole AC coefficient where they hold one: 256 times its
	// value, 16 times the run of zeros before it and the length of all; else 0.
	short [1 << shortBits]int32
	// longest are the largest codes of each length with what follows them, left-aligned in 16
	// bits, +1; first is the index of a length's first symbol less its first code.
	longest    [17]int
	first      [17]int
	symbols    []byte
	definition []byte // as in a file
}

// recentTables caches the last table of each class and number: a camera writes the same ones into every file.
var recentTables [2][4]atomic.Pointer[huffmanTable]

func huffmanTableOf(definition []byte) *huffmanTable {
	recent := &recentTables[definition[0]>>4&1][definition[0]&3]
	t := recent.Load()
	if t == nil || !bytes.Equal(t.definition, definition) {
		t = newHuffmanTable(bytes.Clone(definition))
		recent.Store(t)
	}
	return t
}

// newHuffmanTable makes the codes of T.81, annex C, or nil where there are too many.
func newHuffmanTable(definition []byte) *huffmanTable {
	ac, counts, symbols := definition[0]&0x10 != 0, definition[1:17], definition[17:]
	t := &huffmanTable{symbols: symbols, definition: definition}
	code, index := 0, 0
	for length := 1; length <= 16; length++ {
		t.first[length] = index - code
		for range counts[length-1] {
			if code >= 1<<length {
				return nil
			}
			if length <= shortBits {
				from := code << (shortBits - length)
				for i := range 1 << (shortBits - length) {
					t.code[from+i] = uint16(symbols[index])<<4 | uint16(length)
				}
			}
			code++
			index++
		}
		t.longest[length] = code << (16 - length)
		code <<= 1
	}
	if !ac {
		return t
	}
	for bits, c := range t.code {
		length, run, size := uint(c&15), int32(c>>8), uint(c>>4&15)
		if c == 0 || size == 0 || length+size > shortBits {
			continue
		}
		rest := bitReader{bits: uint64(bits) << (64 - shortBits + length), n: size}
		t.short[bits] = rest.signed(size)<<8 | run<<4 | int32(length+size)
	}
	return t
}

// next reads a symbol; 16 bits must be ready.
func (t *huffmanTable) next(r *bitReader) (symbol byte, ok bool) {
	if c := t.code[r.bits>>(64-shortBits)]; c != 0 {
		r.skip(uint(c & 15))
		return byte(c >> 4), true
	}
	bits := int(r.bits >> 48)
	for length := shortBits + 1; length <= 16; length++ {
		if bits < t.longest[length] {
			r.skip(uint(length))
			return t.symbols[t.first[length]+bits>>(16-length)], true
		}
	}
	return 0, false
}
