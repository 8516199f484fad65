#include "textflag.h"

// func dequantizeAVX2(dst *float32, codes *uint8, n int, scale float32)
TEXT ·dequantizeAVX2(SB), NOSPLIT, $0-28
	MOVQ         dst+0(FP), DI
	MOVQ         codes+8(FP), SI
	MOVQ         n+16(FP), CX
	VBROADCASTSS scale+24(FP), Y1
	MOVL         $128, AX
	VMOVD        AX, X2
	VPBROADCASTD X2, Y2
	XORQ         AX, AX

loop:
	VPMOVZXBD (SI)(AX*1), Y0
	VPSUBD    Y2, Y0, Y0
	VCVTDQ2PS Y0, Y0
	VMULPS    Y1, Y0, Y0
	VMOVUPS   Y0, (DI)(AX*4)
	ADDQ      $8, AX
	CMPQ      AX, CX
	JLT       loop
	VZEROUPPER
	RET
