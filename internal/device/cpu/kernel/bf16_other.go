//go:build !amd64

package kernel

func instructions() []Multiplier { return nil }

func emulation() implementation { return byTwin }

func (Multiplier) pair(dst, first, second []float32) { pairPortable(dst, first, second) }

func (m Multiplier) sum(s *pairSums, x pairOperands) { s.portable(m.Tiles, x) }
