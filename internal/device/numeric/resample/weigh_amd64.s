#include "textflag.h"

#define TAP(offset, sum) VCVTPS2PD offset(SI), Y5; VFMADD231PD Y4, Y5, sum
#define STORE(sum, offset) VCVTPD2PSY sum, X5; VMOVUPS X5, offset(DI)

// func weighAVX2(dst *[strip]float32, rows *float32, stride int, weights *float64, n int)
TEXT ·weighAVX2(SB), NOSPLIT, $0-40
	MOVQ  dst+0(FP), DI
	MOVQ  rows+8(FP), SI
	MOVQ  stride+16(FP), DX
	MOVQ  weights+24(FP), BX
	MOVQ  n+32(FP), CX
	VPXOR Y0, Y0, Y0
	VPXOR Y1, Y1, Y1
	VPXOR Y2, Y2, Y2
	VPXOR Y3, Y3, Y3

row:
	VBROADCASTSD (BX), Y4
	TAP(0, Y0)
	TAP(16, Y1)
	TAP(32, Y2)
	TAP(48, Y3)
	LEAQ         (SI)(DX*4), SI
	ADDQ         $8, BX
	DECQ         CX
	JNZ          row

	STORE(Y0, 0)
	STORE(Y1, 16)
	STORE(Y2, 32)
	STORE(Y3, 48)
	VZEROUPPER
	RET
