//go:build !amd64

package kernel

func (a *summedArgs) multiplyDense(rows, groups int, lines *ahead) {
	a.multiplyCut(cutRows(rows), groups, lines)
}
