package main

import (
	"strings"
	"testing"
)

// TestEncodings has its bytes from GNU as 2.40.
func TestEncodings(t *testing.T) {
	var l listing
	l.vdpbf16ps(1, 2, 3)
	l.vdpbf16ps(23, 30, 9)
	l.vdpbf16ps(8, 15, 20)
	l.vcvtneps2bf16(17, 31)
	l.ldtilecfg()
	l.tileloadd(7, "R15", "BX")
	l.tilestored("AX", "R12", 3)
	l.tdpbf16ps(2, 5, 6)
	l.tilerelease()
	const want = `
62 f2 6e 48 52 cb // vdpbf16ps zmm1,zmm2,zmm3
62 c2 0e 40 52 f9 // vdpbf16ps zmm23,zmm30,zmm9
62 32 06 48 52 c4 // vdpbf16ps zmm8,zmm15,zmm20
62 82 7e 48 72 cf // vcvtneps2bf16 ymm17,zmm31
c4 e2 78 49 00 // ldtilecfg [rax]
c4 c2 7b 4b 3c 1f // tileloadd tmm7,[r15+rbx*1]
c4 a2 7a 4b 1c 20 // tilestored [rax+r12*1],tmm3
c4 e2 4a 5c d5 // tdpbf16ps tmm2,tmm5,tmm6
c4 e2 78 49 c0 // tilerelease
`
	if got := strings.NewReplacer("\t", "", "BYTE $0x", "", ";", "").Replace(l.body.String()); got != want[1:] {
		t.Errorf("got\n%swant%s", got, want)
	}
}
