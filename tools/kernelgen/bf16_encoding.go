package main

import (
	"fmt"
	"slices"
	"strings"
)

// Go's assembler knows neither AVX512_BF16 nor AMX, so their instructions are written as
// bytes. All have their opcodes in the map 0F38 and W = 0. Operands are in Intel's order,
// the result first.

// The prefixes that VEX and EVEX imply.
const (
	noPrefix = 0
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

// evex writes an instruction of 512 bits on registers, without a mask. a is 0 where there
// are only two.
func (l *listing) evex(name string, prefix, opcode, dst, a, b int) {
	l.encoded(name, 0x62, not(dst, 3)<<7|not(b, 4)<<6|not(b, 3)<<5|not(dst, 4)<<4|2, ^a&15<<3|4|prefix, 0x40|not(a, 4)<<3,
		opcode, 0xc0|dst&7<<3|b&7)
}

func (l *listing) vdpbf16ps(sum, a, b int) {
	l.evex(fmt.Sprintf("vdpbf16ps zmm%d,zmm%d,zmm%d", sum, a, b), prefixF3, 0x52, sum, a, b)
}

func (l *listing) vcvtneps2bf16(dst, x int) {
	l.evex(fmt.Sprintf("vcvtneps2bf16 ymm%d,zmm%d", dst, x), prefixF3, 0x72, dst, 0, x)
}

// vex writes an instruction of AMX. third is the register that the prefix names, or 0;
// index and base are those of an address.
func (l *listing) vex(name string, prefix, third, index, base int, rest ...int) {
	l.encoded(name, append([]int{0xc4, 0x80 | not(index, 3)<<6 | not(base, 3)<<5 | 2, ^third&15<<3 | prefix}, rest...)...)
}

// general returns the number of a register of Go's and its name in Intel's syntax. Left out
// are those that would need another form of address.
func general(register string) (int, string) {
	n := slices.Index([]string{"AX", "CX", "DX", "BX", "", "", "SI", "DI", "R8", "R9", "R10", "R11", "R12", "", "R14", "R15"}, register)
	if n < 0 {
		panic("no address of a tile with " + register)
	}
	return n, "r" + strings.ToLower(strings.TrimPrefix(register, "R"))
}

// tileMemory moves a tile whose rows begin at base, stride bytes apart. In form, the tile
// and the address are operands 1 and 2.
func (l *listing) tileMemory(form string, prefix, tile int, base, stride string) {
	b, baseName := general(base)
	s, strideName := general(stride)
	name := fmt.Sprintf(form, tile, fmt.Sprintf("[%s+%s*1]", baseName, strideName))
	l.vex(name, prefix, 0, s, b, 0x4b, tile<<3|4, s&7<<3|b&7)
}

func (l *listing) tileloadd(tile int, base, stride string) {
	l.tileMemory("tileloadd tmm%d,%s", prefixF2, tile, base, stride)
}

func (l *listing) tilestored(base, stride string, tile int) {
	l.tileMemory("tilestored %[2]s,tmm%[1]d", prefixF3, tile, base, stride)
}

func (l *listing) tdpbf16ps(sums, a, b int) {
	l.vex(fmt.Sprintf("tdpbf16ps tmm%d,tmm%d,tmm%d", sums, a, b), prefixF3, b, 0, 0, 0x5c, 0xc0|sums<<3|a)
}

// ldtilecfg loads the configuration at AX.
func (l *listing) ldtilecfg() { l.vex("ldtilecfg [rax]", noPrefix, 0, 0, 0, 0x49, 0) }

func (l *listing) tilerelease() { l.vex("tilerelease", noPrefix, 0, 0, 0, 0x49, 0xc0) }
