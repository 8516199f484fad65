#include "textflag.h"

// func jump(address uintptr, arguments unsafe.Pointer)
TEXT ·jump(SB), NOSPLIT, $0-16
	MOVD address+0(FP), R1
	MOVD arguments+8(FP), R0
	JMP  (R1)
