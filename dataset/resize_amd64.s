#include "go_asm.h"
#include "textflag.h"

// ADD adds four pixels at AX, times Y4, to a register.
#define ADD(at, sum) VPMOVZXBQ at(AX)(CX*1), Y5; VPMULUDQ Y4, Y5, Y5; VPADDQ Y5, sum, sum

// Sixteen columns at a time, from the right. The leftmost may overlap their neighbours.
TEXT ·sumRowsAVX2(SB), NOSPLIT, $0-56
	MOVQ sums_base+0(FP), DI
	MOVQ sums_len+8(FP), DX
	MOVQ plane+24(FP), SI
	MOVQ DX, CX

columns:
	XORQ AX, AX; SUBQ $16, CX; CMOVQLT AX, CX
	MOVQ rows_base+32(FP), R8
	MOVQ rows_len+40(FP), R9
	VPXOR Y0, Y0, Y0; VPXOR Y1, Y1, Y1; VPXOR Y2, Y2, Y2; VPXOR Y3, Y3, Y3

rows:
	MOVQ tap_index(R8), AX; IMULQ DX, AX; ADDQ SI, AX
	VPBROADCASTQ tap_weight(R8), Y4
	ADD(0, Y0); ADD(4, Y1); ADD(8, Y2); ADD(12, Y3)
	ADDQ $tap__size, R8
	DECQ R9
	JNZ  rows

	VMOVDQU Y0, (DI)(CX*8); VMOVDQU Y1, 32(DI)(CX*8); VMOVDQU Y2, 64(DI)(CX*8); VMOVDQU Y3, 96(DI)(CX*8)
	TESTQ CX, CX
	JNZ   columns
	VZEROUPPER
	RET
