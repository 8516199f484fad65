package main

import (
	"fmt"
	"strings"
)

// Go's assembler knows neither AVX512_BF16 nor AMX, so their instructions are written as
// bytes. All have their opcodes in the map 0F38 and W = 0. Operands are in Intel's order,
// the result first.

// The prefixes that VEX and EVEX imply.
const (
	prefixF3 = 2
	prefixF2 = 3
)

// encoded writes an instruction's bytes, and beside them what objdump -M intel calls it.
func (l *listing) encoded(name string, code ...int) {
	var parts []string
	for _, b := range code {
		parts = append(parts, fmt.Sprintf("BYTE $0x%02x", b))
	}
	l.p("%s // %s", strings.Join(parts, "; "), name)
}

// not is a bit of a register's number, inverted as the prefixes hold it.
func not(register, bit int) int { return ^register >> bit & 1 }

// evex writes an instruction on three registers of 512 bits, without a mask.
func (l *listing) evex(name string, prefix, opcode, dst, a, b int) {
	l.encoded(fmt.Sprintf("%s zmm%d,zmm%d,zmm%d", name, dst, a, b),
		0x62, not(dst, 3)<<7|not(b, 4)<<6|not(b, 3)<<5|not(dst, 4)<<4|2, ^a&15<<3|4|prefix, 0x40|not(a, 4)<<3,
		opcode, 0xc0|dst&7<<3|b&7)
}

func (l *listing) vdpbf16ps(sum, a, b int) { l.evex("vdpbf16ps", prefixF3, 0x52, sum, a, b) }

// vcvtne2ps2bf16 rounds upper into the upper 16 words of dst, and lower into the others.
func (l *listing) vcvtne2ps2bf16(dst, upper, lower int) {
	l.evex("vcvtne2ps2bf16", prefixF2, 0x72, dst, upper, lower)
}
