package kernel

// GroupNorm normalises each example over groups of adjacent channels (Wu, He
// 2018, arXiv 1803.08494, section 3.1), optionally followed by SiLU:
//
//	y = gamma[c]·(x - mean)·rstd + beta[c],  rstd = 1/√(variance + Eps)
//
// with the biased variance of two passes over the data.
type GroupNorm struct {
	Extent
	Groups int // divides C
	Eps    float32
	SiLU   bool
	Share  Share // of the groups
}

// StatsLen is the length of the statistics that Forward leaves for Backward:
// mean[16] and rstd[16] of each group.
func (n GroupNorm) StatsLen() int { return n.Groups * 2 * Lanes }

func (n GroupNorm) check(gamma, beta, stats []float32) {
	if n.Groups <= 0 || n.C%n.Groups != 0 {
		panic("kernel: the groups of a group norm do not divide its channels")
	}
	checkLen("gamma", len(gamma), n.C)
	checkLen("beta", len(beta), n.C)
	checkLen("group norm statistics", len(stats), n.StatsLen())
}

// Forward sets dst to the normalised x and fills stats. dst may be x.
func (n GroupNorm) Forward(dst, x View, gamma, beta, stats []float32) {
	n.check(gamma, beta, stats)
	check2(n.Extent, dst, x)
	per, op := n.C/n.Groups, choose(n.SiLU, opSiLUBase2, opAffine)
	for g, end := n.Share.Span(n.Groups); g < end; g++ {
		mean, rstd := stats[g*2*Lanes:][:Lanes], stats[g*2*Lanes+Lanes:][:Lanes]
		n.statistics(x, g*per, per, mean, rstd)
		var v [3 * Lanes]float32
		copy(v[:], mean)
		for c := g * per; c < (g+1)*per; c++ {
			n.setAffine(v[:], rstd, gamma[c], beta[c])
			// The next group's sums then find their data in the second-level cache.
			walk(op, Extent{1, n.H, n.W}, dst.from(c), x.from(c), x.from(min(c+per, n.C-1)), &v[0])
		}
	}
}

// setAffine sets the two vectors that follow the mean in v to a channel's factor and summand.
func (n GroupNorm) setAffine(v, rstd []float32, gamma, beta float32) {
	mean, factor, summand := (*laneVector)(v), (*laneVector)(v[Lanes:]), (*laneVector)(v[2*Lanes:])
	if n.SiLU {
		gamma, beta = gamma*minusLog2E, beta*minusLog2E
		for l, r := range (*laneVector)(rstd) {
			factor[l] = gamma * r
			summand[l] = float32(beta) - float32(mean[l]*factor[l])
		}
		return
	}
	for l, r := range (*laneVector)(rstd) {
		factor[l], summand[l] = gamma*r, beta
	}
}

// statistics computes mean and 1/√(variance+Eps) over channels [c, c+per). The
// sums run channel after channel in the order of [PlaneSums].
func (n GroupNorm) statistics(x View, c, per int, mean, rstd []float32) {
	var v [2 * Lanes]float32
	for i := range per {
		reduce(opSum, n.Extent, View{}, x.from(c+i), View{}, &v[0])
	}
	count := float32(per * n.H * n.W)
	for l := range Lanes {
		v[l] /= count
	}
	for i := range per {
		reduce(opSquares, n.Extent, View{}, x.from(c+i), View{}, &v[0])
	}
	for l := range Lanes {
		mean[l] = v[l]
		rstd[l] = 1 / sqrt32(float32(v[Lanes+l]/count)+n.Eps)
	}
}

// ScratchLen is the length of the scratch of Backward: dz of one group, which
// the caches keep where they would not keep dz of all.
func (n GroupNorm) ScratchLen() int {
	if !n.SiLU {
		return 0
	}
	return n.C / n.Groups * n.H * n.W * Lanes
}

// Backward computes from dy, the gradient of Forward's result, and the x and
// stats of Forward:
//
//	dx (+)= the gradient of x,
//	dgamma[c*16+lane] += Σ dz·x̂ and dbeta[c*16+lane] += Σ dz, unless nil,
//
// where dz is dy before the SiLU and x̂ the normalised x. dx may be dy.
func (n GroupNorm) Backward(dx, dy, x View, gamma, beta, stats, dgamma, dbeta, scratch []float32, accumulate bool) {
	n.check(gamma, beta, stats)
	check3(n.Extent, dx, x, dy)
	checkLen("group norm scratch", len(scratch), n.ScratchLen())
	per := n.C / n.Groups
	for g, end := n.Share.Span(n.Groups); g < end; g++ {
		mean, rstd := stats[g*2*Lanes:][:Lanes], stats[g*2*Lanes+Lanes:][:Lanes]
		dz := dy.from(g * per)
		if n.SiLU {
			dz = View{Data: scratch, Chan: n.H * n.W * Lanes, Row: n.W * Lanes}
		}
		var m [2 * Lanes]float32 // Σ gamma·dz, Σ gamma·dz·x̂
		var v [6 * Lanes]float32
		copy(v[:], mean)
		copy(v[3*Lanes:], rstd)
		for i := range per {
			c := g*per + i
			n.setAffine(v[:], rstd, gamma[c], beta[c])
			n.channelSums(&v, dz.from(i), dy.from(c), x.from(c))
			g := broadcast(gamma[c])
			walk(opAxpy, Extent{1, 1, 2}, View{Data: m[:]}, View{Data: v[4*Lanes:]}, View{}, &g[0])
			addLanes(dbeta, c, v[4*Lanes:])
			addLanes(dgamma, c, v[5*Lanes:])
		}
		n.inputGradient(dx, dz, x, gamma, mean, rstd, (*laneVector)(m[:]), (*laneVector)(m[Lanes:]), g*per, accumulate)
	}
}

// channelSums sets dz of one channel, if there is a SiLU, and the last two vectors of v to Σ dz and
// Σ dz·x̂. The others are the mean, those of setAffine and rstd.
func (n GroupNorm) channelSums(v *[6 * Lanes]float32, dz, dy, x View) {
	clear(v[4*Lanes:])
	if !n.SiLU {
		reduce(opNormSums, n.Extent, View{}, x, dz, &v[0])
		return
	}
	walk(opSiLUBase2Backward, Extent{1, n.H, n.W}, dz, x, dy, &v[0])
	for l := range Lanes {
		v[5*Lanes+l] *= v[3*Lanes+l]
	}
}

// inputGradient sets dx (+)= gamma·rstd·dz - rstd·m1/N - (x-mean)·rstd²·m2/N
// for the group that begins at channel c, and dz at its first.
func (n GroupNorm) inputGradient(dx, dz, x View, gamma, mean, rstd []float32, m1, m2 *[Lanes]float32, c int, accumulate bool) {
	per := n.C / n.Groups
	count := float32(per * n.H * n.W)
	var v [4 * Lanes]float32
	copy(v[:], mean)
	for l := range Lanes {
		v[2*Lanes+l] = -float32(float32(rstd[l]*rstd[l]) * float32(m2[l]/count))
		v[3*Lanes+l] = -float32(rstd[l] * float32(m1[l]/count))
	}
	for i := range per {
		for l := range Lanes {
			v[Lanes+l] = gamma[c+i] * rstd[l]
		}
		walk(choose(accumulate, opNormBackwardAdd, opNormBackward), Extent{1, n.H, n.W}, dx.from(c+i), x.from(c+i), dz.from(i), &v[0])
	}
}

// addLanes adds v to the lanes of channel c of sum, unless sum is nil.
func addLanes(sum []float32, c int, v []float32) {
	if sum == nil {
		return
	}
	for l := range Lanes {
		sum[c*Lanes+l] += v[l]
	}
}
