//go:build !amd64 && !arm64

package kernel

func summedTile() (rows, groups int) { return 6, 1 }

func runSummed(rows, groups int, a *summedArgs) { summedPortable(rows, groups, a) }

func runTranspose(a *transposeArgs) { transposePortable(a) }

func runWinogradGradient(a *winogradGradientArgs) { winogradGradientPortable(a) }
