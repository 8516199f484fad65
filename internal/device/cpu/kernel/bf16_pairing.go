package kernel

import (
	"cmp"
	"slices"
)

// pairing says how a factor is rounded and packed: each vector of a run makes a pair with
// the one that lies partner floats further on.
type pairing struct {
	runs    []pairRun
	partner int
	end     int // of the packed runs
}

// pairRun is n adjacent floats, at from in the factor and at to among the pairs.
type pairRun struct{ from, to, n int }

// pairingCost is what it takes to make a vector of pairs out of the second-level cache or
// beyond, in multiply-adds of vectors: an estimate, from two loads and a store at 16 to 32
// bytes a cycle. It decides what is computed in bfloat16, so it is part of a kind's bits.
const pairingCost = 8

// maxPairs bounds the floats of one kernel call, for assembly cannot be preempted.
const maxPairs = 8192 * Lanes

// add appends a run. Runs begin an odd number of vectors apart, or those of equal length
// would share few sets of the caches.
func (p *pairing) add(from, n int) {
	p.runs = append(p.runs, pairRun{from, p.end, n})
	p.end += n | Lanes
}

// cover adds the runs that hold span floats from each of the offsets on, and returns where
// the offsets are among the pairs. What overlaps, as the taps of a convolution do, is packed
// once.
func (p *pairing) cover(offsets []int32, span int) []int32 {
	sorted := slices.Sorted(slices.Values(offsets))
	for len(sorted) > 0 {
		n := 1
		for n < len(sorted) && int(sorted[n]-sorted[n-1]) < span {
			n++
		}
		p.add(int(sorted[0]), int(sorted[n-1]-sorted[0])+span)
		sorted = sorted[n:]
	}
	packed := make([]int32, len(offsets))
	for i, offset := range offsets {
		r, begins := slices.BinarySearchFunc(p.runs, int(offset), func(r pairRun, at int) int { return cmp.Compare(r.from, at) })
		if !begins {
			r--
		}
		packed[i] = checkedInt32(p.runs[r].to + int(offset) - p.runs[r].from)
	}
	return packed
}

func (m Multiplier) pack(pairs, x []float32, p *pairing) {
	last := p.runs[len(p.runs)-1]
	checkLen("factor", len(x), last.from+p.partner+last.n)
	for _, r := range p.runs {
		for done := 0; done < r.n; done += maxPairs {
			n := min(maxPairs, r.n-done)
			m.pair(pairs[r.to+done:][:n], x[r.from+done:][:n], x[r.from+p.partner+done:][:n])
		}
	}
}

func pairPortable(dst, first, second []float32) {
	for i := range dst {
		dst[i] = pairOf(first[i], second[i])
	}
}
