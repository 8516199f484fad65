package archive

import (
	"bufio"
	"errors"
	"io"
	"slices"
)

// inflater decompresses Deflate64, which Windows uses for large zip files: RFC 1951 with a window
// of 64 KiB, the distance codes 30 and 31, and 16 extra bits for the length code 285.
type inflater struct {
	in                  *bufio.Reader
	bits                uint32
	nbits               int
	out                 []byte // the window, then what has not been read
	read                int
	stored              int      // bytes left of a stored block
	literals, distances *huffman // of a compressed block; nil: none is under way
	last                bool
	err                 error
}

const window = 1 << 16

var errDeflate64 = errors.New("its Deflate64 data are damaged")

func newInflater(r io.Reader) io.ReadCloser { return io.NopCloser(&inflater{in: bufio.NewReader(r)}) }

func (z *inflater) Read(p []byte) (int, error) {
	if z.read == len(z.out) {
		if len(z.out) > 2*window {
			z.out, z.read = append(z.out[:0], z.out[len(z.out)-window:]...), window
		}
		for z.err == nil && len(z.out)-z.read < window {
			z.step()
		}
		if z.err != nil && (z.err != io.EOF || z.read == len(z.out)) {
			z.read = len(z.out)
			return 0, z.err
		}
	}
	n := copy(p, z.out[z.read:])
	z.read += n
	return n, nil
}

// step decodes one symbol, stored byte or header of a block.
func (z *inflater) step() {
	switch {
	case z.stored > 0:
		z.out = append(z.out, byte(z.take(8)))
		z.stored--
	case z.literals != nil:
		z.symbol()
	case z.last:
		z.err = io.EOF
	default:
		z.header()
	}
}

// take reads n bits, the lowest first.
func (z *inflater) take(n int) int {
	for ; z.nbits < n; z.nbits += 8 {
		b, err := z.in.ReadByte()
		if err != nil {
			z.err = errDeflate64
		}
		z.bits |= uint32(b) << z.nbits
	}
	v := z.bits & (1<<n - 1)
	z.bits, z.nbits = z.bits>>n, z.nbits-n
	return int(v)
}

func (z *inflater) header() {
	z.last = z.take(1) == 1
	switch z.take(2) {
	case 0:
		z.take(z.nbits)
		if z.stored = z.take(16); z.stored^z.take(16) != 0xffff {
			z.err = errDeflate64
		}
	case 1:
		z.literals = newHuffman(slices.Concat(slices.Repeat([]int{8}, 144), slices.Repeat([]int{9}, 112), slices.Repeat([]int{7}, 24), slices.Repeat([]int{8}, 8)))
		z.distances = newHuffman(slices.Repeat([]int{5}, 32))
	case 2:
		z.dynamicCodes()
	default:
		z.err = errDeflate64
	}
}

// dynamicCodes reads the code lengths of a block (RFC 1951, 3.2.7).
func (z *inflater) dynamicCodes() {
	literals, distances, n := z.take(5)+257, z.take(5)+1, z.take(4)+4
	lengths := make([]int, 19)
	for _, symbol := range []int{16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15}[:n] {
		lengths[symbol] = z.take(3)
	}
	code := newHuffman(lengths)
	for lengths = nil; len(lengths) < literals+distances && z.err == nil; {
		switch symbol := z.decode(code); {
		case symbol < 16:
			lengths = append(lengths, symbol)
		case symbol == 17:
			lengths = append(lengths, make([]int, 3+z.take(3))...)
		case symbol == 18:
			lengths = append(lengths, make([]int, 11+z.take(7))...)
		case lengths == nil:
			z.err = errDeflate64
		default:
			lengths = append(lengths, slices.Repeat(lengths[len(lengths)-1:], 3+z.take(2))...)
		}
	}
	if len(lengths) != literals+distances {
		z.err = errDeflate64
		return
	}
	z.literals, z.distances = newHuffman(lengths[:literals]), newHuffman(lengths[literals:])
}

// symbol decodes a literal, a match or the end of a block (RFC 1951, 3.2.5).
func (z *inflater) symbol() {
	length := 3
	switch s := z.decode(z.literals); {
	case s < 256:
		z.out = append(z.out, byte(s))
		return
	case s == 256:
		z.literals = nil
		return
	case s < 285:
		length += z.extended(s-257, 4)
	case s == 285:
		length += z.take(16)
	default:
		z.err = errDeflate64
	}
	distance := 1 + z.extended(z.decode(z.distances), 2)
	if distance > len(z.out) {
		z.err = errDeflate64
		return
	}
	for range length {
		z.out = append(z.out, z.out[len(z.out)-distance])
	}
}

// extended is a code's value with its extra bits: after the first 2·group codes, each group has one more.
func (z *inflater) extended(code, group int) int {
	if code < 2*group {
		return code
	}
	extra := code/group - 1
	return (group+code%group)<<extra + z.take(extra)
}

// huffman is a canonical code: how many codes have each length, and the symbols in their order.
type huffman struct {
	counts  [16]int
	symbols []int
}

func newHuffman(lengths []int) *huffman {
	h := &huffman{}
	for length := 1; length < len(h.counts); length++ {
		for symbol, n := range lengths {
			if n == length {
				h.counts[length]++
				h.symbols = append(h.symbols, symbol)
			}
		}
	}
	return h
}

func (z *inflater) decode(h *huffman) int {
	rank, skipped := 0, 0 // among the codes of a length; symbols with shorter codes
	for _, n := range h.counts[1:] {
		if rank = 2*rank + z.take(1); rank < n {
			return h.symbols[skipped+rank]
		}
		rank, skipped = rank-n, skipped+n
	}
	z.err = errDeflate64
	return 0
}
