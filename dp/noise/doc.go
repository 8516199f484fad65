// Package noise holds the only door through which private sums leave: AddNoise
// takes an ExactSum, the receipt of its accepted Charge and a Source, and
// returns the NoisedSum.
//
// The noise is round(N(0, σ²)) for an integer σ in grid units, sampled exactly
// by rejection with lazily refined comparisons in integer arithmetic: the
// released value is the Gaussian mechanism's, rounded, which is post-processing.
// Random bits come from AES-256 in counter mode under a key that serves one
// Plan and is wiped.
//
// Everything is modulo 2³². Noise beyond the word, or a sum beyond it, wraps;
// that too is post-processing and costs utility, never privacy.
//
// # The sampler
//
// It returns round(σ·y) for y ~ N(0, 1) and an integer σ in [1, 2³¹).
//
// Proposal. A uniform 12-bit slot picks one of 64 cells [i/16, (i+1)/16), of which
// cell i owns w_i slots, or the tail [4, ∞), which owns one. With x uniform on [0, 1),
// |y| is (i + x)/16 in a cell. In the tail, block j is picked with probability
// 2^-(j+1) and |y| = 4 + (j + x)/4. With c = 197 and a further uniform deviate u, the
// point is accepted if u < p(y):
//
//	         density      p(y)
//	cell i   w_i/256      c·exp(-y²/2)/w_i
//	block j  2^-(j+11)    c·2^(j+3)·exp(-y²/2)
//
// p is at most one. In cell i, w_i ≥ c·exp(-(i/16)²/2) by construction. In the tail,
// p(4) = 8c·e⁻⁸ < 0.53, and from one block's left edge to the next p changes by the
// factor 2·exp(-(4+j/4)/4 - 1/32) < 2/e. Within cells and blocks p decreases.
//
// Density times p is (c/256)·exp(-y²/2) everywhere, so accepted points are exactly
// half-normal, and an attempt succeeds with probability (c/256)·√(π/2) = 0.964. A fair
// bit gives the sign.
//
// Lazy comparison. u and x are infinite sequences of fair bits, of which m and n are
// known. exp(-y²/2) is bracketed between integers at both ends of x's interval. The
// point is accepted if all possible u lie below all possible p(y), and rejected if all
// lie at or above; otherwise both get further bits. So the decision is the one that
// the full sequences would give. It stays open only if u is within about 2^-m + 2^-n
// of p(y), and therefore ends with probability one. Rounding is decided likewise: x
// gets further bits until all possible σ·y lie in one [v - ½, v + ½). A tie has
// probability zero.
//
// A fast path decides both questions from the first 128 bits where that is safe. In
// 95 % of the attempts u is below the smallest p of its cell. Otherwise p comes from
// five terms of the exponential series, with an error below 1600·2⁻³², and is trusted
// only if u is more than 4096·2⁻³² away. In the tail, a table brackets p on steps of
// width 1/128.
//
// Chunk k of 4096 coordinates reads AES's counters from k·2⁶⁴ on, so the noise does not
// depend on the number of goroutines. That these bits pass for independent fair ones is
// the sampler's one computational assumption.
//
// The noise is drawn on all cores while the workers compute (go test ./dp/noise -run - -bench MillionSamples).
package noise
