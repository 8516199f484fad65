#include "textflag.h"

// func jump(address uintptr, arguments unsafe.Pointer)
TEXT ·jump(SB), NOSPLIT, $0-16
	MOVQ address+0(FP), AX
	MOVQ arguments+8(FP), DI
	JMP  AX
