package kernel

// summedTile is the most rows and groups whose sums the registers hold.
func summedTile() (rows, groups int) { return 5, 1 }

func runSummed(rows, groups int, a *summedArgs) {
	if active == portable {
		summedPortable(rows, groups, a)
		return
	}
	summedNEON(rows, groups, a)
}

func runTranspose(a *transposeArgs) {
	if active == portable {
		transposePortable(a)
		return
	}
	transposeNEON(a)
}

func runWinogradGradient(a *winogradGradientArgs) {
	if active == portable {
		winogradGradientPortable(a)
		return
	}
	winogradGradientNEON(a)
}
