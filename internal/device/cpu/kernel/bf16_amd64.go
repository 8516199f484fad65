package kernel

import "golang.org/x/sys/cpu"

// pairKernels are [kernels] in bfloat16.
type pairKernels struct {
	pair                 entry[pairArgs]
	weightDots, laneDots shapes[dotArgs]
	tiles                shapes[tileArgs]
}

var bf16Kernels, bf16emulatedKernels pairKernels

// instructions lists what the processor says it has. Tiles get their pairs from AVX512_BF16.
func instructions() []Multiplier {
	dots := Multiplier{by: byProcessor}
	switch {
	case !cpu.X86.HasAVX512BF16:
		return nil
	case cpu.X86.HasAMXTile && cpu.X86.HasAMXBF16 && permitTiles():
		return []Multiplier{{Tiles: true, by: byProcessor}, dots}
	}
	return []Multiplier{dots}
}

func emulation() implementation {
	if active == portable {
		return byTwin
	}
	return byAVX2
}

// pairArgs are the arguments of the kernels that make pairs.
type pairArgs struct {
	dst, first, second *float32
	bytes              int
	mxcsr              uint32 //lint:ignore U1000 the caller's, kept by the emulation
}

func (m Multiplier) pair(dst, first, second []float32) {
	a := pairArgs{dst: &dst[0], first: &first[0], second: &second[0], bytes: 4 * len(dst)}
	switch m.by {
	case byProcessor:
		bf16Kernels.pair.run(&a)
	case byAVX2:
		bf16emulatedKernels.pair.run(&a)
	default:
		pairPortable(dst, first, second)
	}
}

func (m Multiplier) sum(s *pairSums, x pairOperands) {
	switch {
	case m.by == byTwin:
		s.portable(m.Tiles, x)
	case m.Tiles:
		s.tiles(x)
	default:
		s.dots(m.by, x)
	}
}

// dotArgs are the arguments of the kernels of VDPBF16PS: some right factors, and tiles of 4
// left ones.
type dotArgs struct {
	dst, a, b, start *float32
	left, leftDst    *int32
	right, rightDst  *int32
	lefts            int
	terms            *term
	depth            int
	accumulate       bool
	done             int     //lint:ignore U1000 left factors, the assembly's own
	end              uintptr //lint:ignore U1000 of the terms, the assembly's own
	mxcsr            uint32  //lint:ignore U1000 the caller's, kept by the emulation
}

// dots keeps the right factors of a tile in the first-level cache while the left ones of a
// panel pass, as [ProductSpec.tiles] does. Weights are small enough to take more terms at a
// time. The cuts change no bits: a sum goes on from dst.
func (s *pairSums) dots(by implementation, x pairOperands) {
	const panel = 128
	depth, width := 64, 6
	if s.weights {
		depth = 512
	}
	if by == byAVX2 {
		width = 3
	}
	eachPart(len(s.terms), depth, func(k, terms int) {
		for o := 0; o < s.left.n; o += panel {
			a := dotArgs{
				dst: &x.dst[0], a: &x.a[0], b: &x.b[0],
				left: &s.left.at[o], leftDst: &s.left.dst[o], lefts: min(panel, s.left.n-o),
				terms: &s.terms[k], depth: terms, accumulate: x.accumulate || k > 0,
			}
			if s.weights {
				a.start = &x.start[o*Lanes]
			}
			eachPart(s.right.n, width, func(t, n int) {
				a.right, a.rightDst = &s.right.at[t], &s.right.dst[t]
				a.run(by, s.weights, n)
			})
		}
	})
}

// run computes n right factors.
func (a *dotArgs) run(by implementation, weights bool, n int) {
	switch {
	case by == byProcessor && weights:
		bf16Kernels.weightDots[wholeTile][n].run(a)
	case by == byProcessor:
		bf16Kernels.laneDots[wholeTile][n].run(a)
	default:
		upper := *a
		upper.dst, upper.b = upperHalf(a.dst), upperHalf(a.b)
		if weights {
			bf16emulatedKernels.weightDots[wholeTile][n].run(a)
			bf16emulatedKernels.weightDots[wholeTile][n].run(&upper)
			return
		}
		upper.a = upperHalf(a.a)
		bf16emulatedKernels.laneDots[wholeTile][n].run(a)
		bf16emulatedKernels.laneDots[wholeTile][n].run(&upper)
	}
}
