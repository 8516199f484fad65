package kernel

// pairSums describes what convolutions and lane products in bfloat16 come down to:
//
//	dst[left.dst[o] + right.dst[t]] (+)= Σ_k a[left.at[o] + terms[k].left] · b[right.at[t] + terms[k].right]
//
// in each lane, where a and b hold pairs.
type pairSums struct {
	left, right factors
	terms       []term
	// weights says that a left factor is one pair for all lanes.
	weights bool
	// A tile of AMX has rows left factors and depth terms, both evenly spaced.
	rows, depth int
}

type term struct{ left, right int32 }

// factors lists offsets of n factors and of their sums. The last is repeated beyond n, so
// that every tile is whole: the repetitions store the same sums to the same places.
type factors struct {
	at, dst []int32
	n       int
}

// wholeTile is the most factors that a kernel takes without asking how many are left.
const wholeTile = 4

func newFactors(at, dst []int32) factors {
	n := len(at)
	f := factors{at[:n:n], dst[:n:n], n}
	for range wholeTile - 1 {
		f.at, f.dst = append(f.at, at[n-1]), append(f.dst, dst[n-1])
	}
	return f
}

// pairOperands are the buffers of a [pairSums]. The sums begin with dst if accumulate is
// set; if not, those with weights begin with start[o][16], and others with zero.
type pairOperands struct {
	dst, a, b, start []float32
	accumulate       bool
}

// portable is the twin of both instructions, after their definitions in Intel's manual.
func (s *pairSums) portable(tiles bool, x pairOperands) {
	for o := range s.left.n {
		for t := range s.right.n {
			dst := (*[Lanes]float32)(x.dst[s.left.dst[o]+s.right.dst[t]:])
			var sum [Lanes]float64
			for l := range sum {
				if x.accumulate {
					sum[l] = flushed(float64(dst[l]))
				} else if s.weights {
					sum[l] = flushed(float64(x.start[o*Lanes+l]))
				}
			}
			a, b := x.a[s.left.at[o]:], x.b[s.right.at[t]:]
			if tiles {
				s.addTiles(&sum, a, b)
			} else {
				s.addTerms(&sum, &sum, a, b, s.terms)
			}
			for l := range sum {
				dst[l] = float32(sum[l])
			}
		}
	}
}

// addTerms adds the first products of pairs to first and the second ones to second, in turn.
// Products of bfloat16 are exact in float64.
func (s *pairSums) addTerms(first, second *[Lanes]float64, a, b []float32, terms []term) {
	for _, k := range terms {
		a1, a2 := unpair(a[k.left])
		for l, pair := range (*[Lanes]float32)(b[k.right:]) {
			if !s.weights {
				a1, a2 = unpair(a[int(k.left)+l])
			}
			b1, b2 := unpair(pair)
			first[l] = flushed(first[l] + a1*b1)
			second[l] = flushed(second[l] + a2*b2)
		}
	}
}

// addTiles has two chains from zero for each tile, whose sum is added last.
func (s *pairSums) addTiles(sum *[Lanes]float64, a, b []float32) {
	for k := 0; k < len(s.terms); k += s.depth {
		var first, second [Lanes]float64
		s.addTerms(&first, &second, a, b, s.terms[k:k+s.depth])
		for l := range sum {
			sum[l] = flushed(sum[l] + flushed(first[l]+second[l]))
		}
	}
}
