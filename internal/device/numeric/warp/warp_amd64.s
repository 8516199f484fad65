#include "go_asm.h"
#include "textflag.h"

// Both kernels round as warp.go does. DI is the points, CX the index of a vector's first, and
// R8 to R15 the offsets of its eight first taps. SI is a padded plane, BX its result, and DX counts the planes.

#define SPLAT(from, x, y) MOVQ from, AX; VMOVD AX, x; VPBROADCASTD x, y
#define ONE $0x3f800000
#define MINUS_THREE_QUARTERS $0xbf400000

// CUBIC is cubicTaps.
#define CUBIC(positions, n, first, w0, w1, w2, w3) \
	MOVQ positions(DI), AX; \
	VMOVUPS (AX)(CX*4), Y0; \
	VROUNDPS $1, Y0, Y1; \
	VSUBPS Y1, Y0, Y0; \
	VCVTTPS2DQ Y1, first; \
	SPLAT($(const_margin-1), X1, Y1); \
	VPADDD Y1, first, first; \
	SPLAT(n(DI), X2, Y2); \
	VPADDD Y1, Y2, Y2; \
	VPMINSD Y2, first, first; \
	VPXOR Y2, Y2, Y2; \
	VPMAXSD Y2, first, first; \
	SPLAT(ONE, X1, Y1); \
	VSUBPS Y0, Y1, Y2; \
	SPLAT(MINUS_THREE_QUARTERS, X3, Y3); \
	VMULPS Y0, Y3, Y3; \
	VMULPS Y2, Y3, w0; \
	VMULPS Y2, w0, w0; \
	VMULPS Y0, Y3, w3; \
	VMULPS Y2, w3, w3; \
	VADDPS Y2, Y1, Y3; \
	VADDPS Y2, Y3, Y3; \
	VMULPS Y0, Y0, Y0; \
	VMULPS Y3, Y0, Y0; \
	VSUBPS Y0, Y1, w1; \
	VSUBPS w3, w1, w1; \
	VSUBPS w0, Y0, w2

// LINEAR is linearTap. VMAXPS turns NaN into 0.
#define LINEAR(positions, n, first, fraction) \
	MOVQ positions(DI), AX; \
	VMOVUPS (AX)(CX*4), fraction; \
	VPXOR Y0, Y0, Y0; \
	VMAXPS Y0, fraction, fraction; \
	MOVQ n(DI), DX; \
	DECQ DX; \
	SPLAT(DX, X0, Y0); \
	VCVTDQ2PS Y0, Y0; \
	VMINPS Y0, fraction, fraction; \
	VCVTTPS2DQ fraction, first; \
	VCVTDQ2PS first, Y0; \
	VSUBPS Y0, fraction, fraction; \
	SPLAT($const_margin, X0, Y0); \
	VPADDD Y0, first, first

// FIRST_PLANE takes the taps' columns from Y6 and their rows from Y7.
#define FIRST_PLANE \
	SPLAT(points_stride(DI), X0, Y0); \
	VPMULLD Y0, Y7, Y7; \
	VPADDD Y6, Y7, Y7; \
	VMOVDQU Y7, (SP); \
	MOVL (SP), R8; MOVL 4(SP), R9; MOVL 8(SP), R10; MOVL 12(SP), R11; \
	MOVL 16(SP), R12; MOVL 20(SP), R13; MOVL 24(SP), R14; MOVL 28(SP), R15; \
	MOVQ points_padded(DI), SI; \
	MOVQ points_dst(DI), BX; \
	MOVQ points_planes(DI), DX; \
	MOVQ SI, AX

// NEXT_PLANE stores Y7.
#define NEXT_PLANE \
	VMOVUPS Y7, (BX)(CX*4); \
	MOVQ (points_xs+8)(DI), AX; \
	LEAQ (BX)(AX*4), BX; \
	MOVQ points_area(DI), AX; \
	LEAQ (SI)(AX*4), SI; \
	MOVQ SI, AX; \
	DECQ DX

// ROW loads four adjacent pixels for each point from the row at AX, and moves AX to the next row. It leaves
// the first two in Y4 and Y5; the others are the halves of Y0 and Y2, interleaved.
#define ROW \
	VMOVUPS (AX)(R8*4), X0; VINSERTF128 $1, (AX)(R12*4), Y0, Y0; \
	VMOVUPS (AX)(R9*4), X1; VINSERTF128 $1, (AX)(R13*4), Y1, Y1; \
	VMOVUPS (AX)(R10*4), X2; VINSERTF128 $1, (AX)(R14*4), Y2, Y2; \
	VMOVUPS (AX)(R11*4), X3; VINSERTF128 $1, (AX)(R15*4), Y3, Y3; \
	VUNPCKLPS Y1, Y0, Y5; \
	VUNPCKHPS Y1, Y0, Y0; \
	VUNPCKLPS Y3, Y2, Y1; \
	VUNPCKHPS Y3, Y2, Y2; \
	VUNPCKLPD Y1, Y5, Y4; \
	VUNPCKHPD Y1, Y5, Y5; \
	ADDQ 32(SP), AX

#define CUBIC_ROW(weight) \
	ROW; \
	VUNPCKLPD Y2, Y0, Y1; \
	VUNPCKHPD Y2, Y0, Y3; \
	VMULPS Y8, Y4, Y4; \
	VMULPS Y9, Y5, Y5; \
	VMULPS Y10, Y1, Y1; \
	VMULPS Y11, Y3, Y3; \
	VADDPS Y5, Y4, Y4; \
	VADDPS Y3, Y1, Y1; \
	VADDPS Y1, Y4, Y4; \
	VMULPS weight, Y4, Y4; \
	VADDPS Y4, Y7, Y7

#define LERP(a, b, fraction, result) VSUBPS a, b, b; VMULPS fraction, b, b; VADDPS b, a, result

// BEGIN keeps the bytes of a padded row at 32(SP).
#define BEGIN \
	MOVQ points_stride(DI), AX; \
	SHLQ $2, AX; \
	MOVQ AX, 32(SP); \
	XORQ CX, CX

// func bicubicAVX2(p *points, n int)
TEXT ·bicubicAVX2(SB), NOSPLIT, $40-16
	MOVQ p+0(FP), DI
	BEGIN

vector:
	CUBIC(points_xs, points_w, Y6, Y8, Y9, Y10, Y11)
	CUBIC(points_ys, points_h, Y7, Y12, Y13, Y14, Y15)
	FIRST_PLANE

plane:
	VPXOR Y7, Y7, Y7
	CUBIC_ROW(Y12)
	CUBIC_ROW(Y13)
	CUBIC_ROW(Y14)
	CUBIC_ROW(Y15)
	NEXT_PLANE
	JNZ plane

	ADDQ $8, CX
	CMPQ CX, n+8(FP)
	JLT  vector
	VZEROUPPER
	RET

// func bilinearAVX2(p *points, n int)
TEXT ·bilinearAVX2(SB), NOSPLIT, $40-16
	MOVQ p+0(FP), DI
	BEGIN

vector:
	LINEAR(points_xs, points_w, Y6, Y8)
	LINEAR(points_ys, points_h, Y7, Y9)
	FIRST_PLANE

plane:
	ROW
	LERP(Y4, Y5, Y8, Y6)
	ROW
	LERP(Y4, Y5, Y8, Y7)
	LERP(Y6, Y7, Y9, Y7)
	NEXT_PLANE
	JNZ plane

	ADDQ $8, CX
	CMPQ CX, n+8(FP)
	JLT  vector
	VZEROUPPER
	RET
