#include "textflag.h"

// func levelsAVX2(dst *float32, pixels *uint8, n int, divisor, offset float32)
TEXT ·levelsAVX2(SB), NOSPLIT, $0-32
	MOVQ         dst+0(FP), DI
	MOVQ         pixels+8(FP), SI
	MOVQ         n+16(FP), CX
	VBROADCASTSS divisor+24(FP), Y1
	VBROADCASTSS offset+28(FP), Y2
	XORQ         AX, AX

loop:
	VPMOVZXBD (SI)(AX*1), Y0
	VCVTDQ2PS Y0, Y0
	VDIVPS    Y1, Y0, Y0
	VSUBPS    Y2, Y0, Y0
	VMOVUPS   Y0, (DI)(AX*4)
	ADDQ      $8, AX
	CMPQ      AX, CX
	JLT       loop
	VZEROUPPER
	RET
