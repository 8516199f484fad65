package audit

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// faulty is a site that masks in a way of its own. Each fault below leaves the totals valid, so no site notices it.
type faulty struct {
	*sites.Link
	mask func(sites.Round, []int32) []int32
}

// Bind leaves the site's own way of masking to the round that the relay sees.
func (f faulty) Bind(r sites.Round, masked []int32) []int32 {
	return f.mask(r, masked[:len(masked)-sites.MACWords])
}

func (f faulty) Mask(r sites.Round, share []int32) []int32 {
	if r.Step == 0 { // a barrier
		return f.Link.Mask(r, share)
	}
	return slices.Concat(share, make([]int32, sites.MACWords))
}

// withoutNoise has the last site send its exact sum.
func withoutNoise(exact []int32) sitePlant {
	return func(site int, link *sites.Link) sites.Adder {
		if site != jointSites-1 {
			return link
		}
		return faulty{link, func(r sites.Round, _ []int32) []int32 { return link.Mask(r, exact) }}
	}
}

// withSharesOfFour has all sites draw the noise of three trusted sites, though only two remain.
func withSharesOfFour(exact []int32) sitePlant {
	return func(_ int, link *sites.Link) sites.Adder {
		return faulty{link, func(r sites.Round, share []int32) []int32 {
			less := make([]int32, len(share))
			for i, v := range share {
				less[i] = exact[i] + int32(float64(v-exact[i])*math.Sqrt(2.0/3))
			}
			return link.Mask(r, less)
		}}
	}
}

func TestASmallerRosterMustDrawLargerShares(t *testing.T) {
	t.Parallel()
	const dim = 20_000
	for pass, plant := range map[bool]sitePlant{true: nil, false: withSharesOfFour(sums{Dim: dim}.exact(noiseExamples / jointSites))} {
		rows, err := sharesTest{dim: dim, steps: 2, alarm: testAlarm, gone: 1, plant: plant}.run(t.Context())
		if err != nil || rows[0].Pass != pass || !rows[1].Pass || !rows[2].Pass {
			t.Errorf("%+v, %v", rows, err)
		}
	}
}

// withPairMask has the honest sites replace the mask between them by those of some rounds.
func withPairMask(of ...sites.Round) sitePlant {
	return func(site int, link *sites.Link) sites.Adder {
		if site == colluder {
			return link
		}
		other := jointSites - site
		return faulty{link, func(r sites.Round, share []int32) []int32 {
			masked := link.Mask(r, share)
			right := make([]int32, len(masked))
			link.AddPairMask(right, r, other)
			for i, v := range right {
				masked[i] -= v
			}
			for _, wrong := range of {
				link.AddPairMask(masked, wrong, other)
			}
			return masked
		}}
	}
}

// A right program fails a case with probability at most testAlarm.
func TestSharesRefuseMissingNoiseAndMasks(t *testing.T) {
	t.Parallel()
	const dim = 20_000
	for name, c := range map[string]struct {
		plant sitePlant
		want  []bool // whether variance, a vector and a difference pass
	}{
		"right":                {nil, []bool{true, true, true}},
		"a share left out":     {withoutNoise(sums{Dim: dim}.exact(noiseExamples / jointSites)), []bool{false, true, true}},
		"a mask left out":      {withPairMask(), []bool{true, false, false}},
		"a mask in both steps": {withPairMask(sites.Round{Position: sites.Position{Step: 1}}), []bool{true, true, false}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rows, err := sharesTest{dim: dim, steps: 2, alarm: testAlarm, plant: c.plant}.run(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if !slices.EqualFunc(rows, c.want, func(r Row, pass bool) bool { return r.Pass == pass }) {
				t.Errorf("%+v", rows)
			}
		})
	}
}

func TestByteDistancesFindABareBit(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	words := make([]int32, 20_000)
	limit := distanceBound(len(words), testAlarm/4)
	for _, bare := range []uint32{0, 1 << 7, 1 << 15, 1 << 31} {
		for i := range words {
			words[i] = int32(random.Uint32() &^ bare)
		}
		if worst := slices.Max(byteDistances(words)); (worst <= limit) != (bare == 0) {
			t.Errorf("bare bits %#x: distance %.4f, limit %.4f", bare, worst, limit)
		}
	}
}

// Either fault leaves a canary under one share of the noise, and the bound above the claim.
// That the right sites pass is the command's test; TestPower has its rate.
func TestJointWorldsRefuseMissingNoiseAndMasks(t *testing.T) {
	testtier.Need(t, "releases many noised sums")
	w := worldsTests(true)[1]
	for name, plant := range map[string]sitePlant{"a share": withoutNoise(make([]int32, w.dim)), "a mask": withPairMask()} {
		w.plantAtSite = plant
		rows, err := w.run(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_, claim, _ := strings.Cut(rows[0].Accept, " to ")
		if rows[0].Pass || number(t, rows[0].Found) <= number(t, claim) {
			t.Errorf("%s left out: bound %s, accepted %s", name, rows[0].Found, rows[0].Accept)
		}
		t.Log(name, rows[0].Found, rows[0].Accept)
	}
}

func number(t *testing.T, text string) float64 {
	t.Helper()
	x, err := strconv.ParseFloat(text, 64)
	if err != nil {
		t.Fatal(err)
	}
	return x
}
