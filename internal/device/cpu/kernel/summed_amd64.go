package kernel

// summedTile is the most rows and groups whose sums the registers hold.
func summedTile() (rows, groups int) {
	if active == avx2 {
		return 6, 1
	}
	return 6, 2
}

func runSummed(rows, groups int, a *summedArgs) {
	switch active {
	case avx512:
		summedAVX512(rows, groups, a)
	case avx2:
		summedAVX2(rows, groups, a)
	default:
		summedPortable(rows, groups, a)
	}
}

// runTranspose has one kernel for both levels: shuffles within halves of a register are as
// fast as the loads and stores around them.
func runTranspose(a *transposeArgs) {
	if active == portable {
		transposePortable(a)
		return
	}
	transposeAVX2(a)
}

func runWinogradGradient(a *winogradGradientArgs) {
	switch active {
	case avx512:
		winogradGradientAVX512(a)
	case avx2:
		winogradGradientAVX2(a)
	default:
		winogradGradientPortable(a)
	}
}
