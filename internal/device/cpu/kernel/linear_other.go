//go:build !amd64

package kernel

func hasEightRows() bool { return false }

func (a *summedArgs) multiplyDense(rows, groups int, lines *ahead) {
	a.multiplyCut(cutRows(rows), groups, lines)
}
