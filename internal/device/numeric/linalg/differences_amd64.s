#include "textflag.h"

// func differencesAVX2(mean, deviation, x *float32, plus, minus *int32, n int, share float32)
TEXT ·differencesAVX2(SB), NOSPLIT, $0-52
	MOVQ   x+16(FP), SI
	MOVQ   plus+24(FP), R8
	MOVQ   minus+32(FP), R9
	MOVQ   n+40(FP), CX
	VXORPS Y0, Y0, Y0 // Y0 and Y1 sum the differences, Y2 and Y3 their squares
	VXORPS Y1, Y1, Y1
	VXORPS Y2, Y2, Y2
	VXORPS Y3, Y3, Y3
	XORQ   AX, AX

loop:
	MOVL    (R8)(AX*4), BX
	MOVL    (R9)(AX*4), DX
	VMOVUPS (SI)(BX*4), Y4
	VMOVUPS 32(SI)(BX*4), Y5
	VSUBPS  (SI)(DX*4), Y4, Y4
	VSUBPS  32(SI)(DX*4), Y5, Y5
	VADDPS  Y4, Y0, Y0
	VADDPS  Y5, Y1, Y1
	VMULPS  Y4, Y4, Y4
	VMULPS  Y5, Y5, Y5
	VADDPS  Y4, Y2, Y2
	VADDPS  Y5, Y3, Y3
	INCQ    AX
	CMPQ    AX, CX
	JLT     loop

	VBROADCASTSS share+48(FP), Y6
	VXORPS       Y7, Y7, Y7
	VMULPS       Y6, Y0, Y0
	VMULPS       Y6, Y1, Y1
	VMULPS       Y6, Y2, Y2
	VMULPS       Y6, Y3, Y3
	VMULPS       Y0, Y0, Y4
	VMULPS       Y1, Y1, Y5
	VSUBPS       Y4, Y2, Y2
	VSUBPS       Y5, Y3, Y3
	VMAXPS       Y2, Y7, Y2 // a NaN stays
	VMAXPS       Y3, Y7, Y3
	VSQRTPS      Y2, Y2
	VSQRTPS      Y3, Y3
	MOVQ         mean+0(FP), DI
	VMOVUPS      Y0, (DI)
	VMOVUPS      Y1, 32(DI)
	MOVQ         deviation+8(FP), DI
	VMOVUPS      Y2, (DI)
	VMOVUPS      Y3, 32(DI)
	VZEROUPPER
	RET
