#include "textflag.h"

// func roundedSquaresAVX2(sums *[16]uint64, x *float32, n int)
//
// What is no 32-bit integer converts to -2³¹, so two squares add at most 2⁶³, and a sum
// cannot wrap before its top bit has been set. Y3 remembers that bit.
TEXT ·roundedSquaresAVX2(SB), NOSPLIT, $0-24
	MOVQ  sums+0(FP), DI
	MOVQ  x+8(FP), SI
	MOVQ  n+16(FP), CX
	VPXOR Y2, Y2, Y2
	VPXOR Y3, Y3, Y3

loop:
	VCVTPS2DQ (SI), Y0
	VPSHUFD   $0xf5, Y0, Y1
	VPMULDQ   Y0, Y0, Y0
	VPMULDQ   Y1, Y1, Y1
	VPADDQ    Y1, Y0, Y0
	VPADDQ    Y0, Y2, Y2
	VPOR      Y2, Y3, Y3
	ADDQ      $32, SI
	SUBQ      $8, CX
	JGT       loop
	VPSRLQ    $63, Y3, Y3
	VPSLLQ    $63, Y3, Y3
	VPOR      Y3, Y2, Y2
	VMOVDQU   Y2, (DI)
	VZEROUPPER
	RET
