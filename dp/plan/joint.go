package plan

import (
	"fmt"
	"math"
)

const (
	// maxSites bounds the sites of a joint run.
	maxSites = 64
	// minShareSigma is the least ShareSigma/√Trusted. From there on, the sum of the sites' rounded noise is, up to
	// a negligible error, post-processing of one Gaussian draw: docs/mechanism.md has the lemma.
	minShareSigma = 100
)

// Joint reports that the phase's sums are added up over several sites.
func (m Mechanism) Joint() bool { return m.Sites > 0 }

// Shared returns m as a joint phase of so many sites, of which some are trusted to add their part of the noise and
// keep it secret. The noise multiplier is never smaller than m's, and the grid leaves room for the noise of all
// sites.
func (m Mechanism) Shared(sites, trusted int) (Mechanism, error) {
	m.Sites, m.Trusted = sites, trusted
	if err := m.validateSites(); err != nil {
		return Mechanism{}, fmt.Errorf("mechanism of phase %q: %w", m.Phase, err)
	}
	m = m.sizedFor(int(m.Nominal()))
	return m, m.Validate()
}

// ShareSigma returns the standard deviation of the noise that one coordinator draws: the least integer s with
// Trusted·s² ≥ SigmaInt², so that the trusted sites' noise alone is enough. With SigmaInt = 1000 and 4 trusted
// sites of 9, each site draws s = 500, and the total has 1500.
func (m Mechanism) ShareSigma() int64 {
	if !m.Joint() {
		return m.SigmaInt
	}
	h := int64(m.Trusted)
	return rootFloor((m.SigmaInt*m.SigmaInt-1)/h) + 1
}

// Total returns the mechanism whose releases a learner sees: that of one site with everybody's
// examples and everybody's noise. It promises more privacy than holds, so no ledger may get it.
func (m Mechanism) Total() Mechanism {
	m.SigmaInt, m.Sites, m.Trusted = m.totalSigma(), 0, 0
	return m
}

func (m Mechanism) totalSigma() int64 {
	return int64(math.Ceil(float64(m.ShareSigma()) * math.Sqrt(float64(max(1, m.Sites)))))
}

// excessNoise is totalSigma/SigmaInt without their rounding.
func (m Mechanism) excessNoise() float64 {
	return math.Sqrt(float64(max(1, m.Sites)) / float64(max(1, m.Trusted)))
}

func (m Mechanism) validateSites() error {
	switch {
	case m.Sites == 0 && m.Trusted == 0:
	case m.Sites < 2 || m.Sites > maxSites:
		return fmt.Errorf("field Sites is %d, it must be 0 or lie in [2, %d]", m.Sites, maxSites)
	case m.Trusted < 1 || m.Trusted > m.Sites:
		return fmt.Errorf("field Trusted is %d, it must lie in [1, Sites]", m.Trusted)
	}
	return nil
}

// validateShare checks a SigmaInt that is in range.
func (m Mechanism) validateShare() error {
	if s := m.ShareSigma(); m.Trusted > 1 && s*s < minShareSigma*minShareSigma*int64(m.Trusted) {
		return fmt.Errorf("the grid is too coarse: a site's part of the noise is %d, and that of %d trusted sites must be at least %d·√%[2]d; trust fewer sites, or use a smaller batch",
			s, m.Trusted, minShareSigma)
	}
	return nil
}

// Without returns the mechanism of a joint phase's steps once so many sites are left out. Each of them may have
// been a trusted one, so Trusted falls by their number, though not below 1, and each remaining site draws more
// noise. For example, 5 sites with 4 trusted become 3 sites with 2 trusted when two are left out. A site that is
// left alone draws the whole noise. Sampling rate, Delta and SigmaInt stay, and so does ε.
func (m Mechanism) Without(sites int) Mechanism {
	if m.Sites-sites < 2 {
		m.Sites = 0
		m.Trusted = 0
		return m
	}
	m.Sites -= sites
	m.Trusted = max(1, m.Trusted-sites)
	return m
}

// FitsWithout reports whether a word still holds 7σ of the total's noise once so many sites are left out. That is so
// whenever at most one site is not trusted, since the noise then grows by at most √2 < NoiseTail/7.
func (m Mechanism) FitsWithout(sites int) bool { return 7*m.Without(sites).totalSigma() <= maxWord }

// Rescale multiplies a total that was released without so many sites by σ_total/σ'_total, in place. Its noise is then
// that of Total, which the learners count on: they see a run with fewer units than its nominal size. The totals of a
// parallel phase are counts, and stay as they are.
func (m Mechanism) Rescale(total []int32, sites int) {
	if sites == 0 || m.Parallel {
		return
	}
	planned := m.totalSigma()
	drawn := m.Without(sites).totalSigma()
	for i, v := range total {
		total[i] = int32(min(max(int64(v)*planned/drawn, math.MinInt32), math.MaxInt32))
	}
}
