package choice

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// GPUs are ranked by their peak of multiply-adds. It need only tell generations apart.

// peakOf is in multiply-adds a millisecond. The figures for each multiprocessor and clock are those of NVIDIA's
// whitepapers, for sums in float32. Only capability 9.0 has kernels for its widest instructions.
func peakOf(g driver.GPU, precision string) float64 {
	large, each := g.Minor == 0 && g.Major <= 10, 512.0 // the chips of data centres
	switch {
	case g.Major < 7:
		each = 0
	case g.Major == 7 || precision == fallbackPrecision && g.Major == 8 && large:
		each = 64
	case precision == fallbackPrecision:
		each = 128
	case g.Major == 9:
		each = 2048
	case large || g.Major == 10:
		each = 1024
	case strings.Contains(g.Name, "GeForce"):
		each = 256
	}
	return each * float64(g.Multiprocessors) * float64(max(1, g.ClockKHz))
}

// peak is the most that some GPUs can be worth.
func (c Choice) peak(group []driver.GPU) (sum float64) {
	for _, g := range group {
		sum += peakOf(g, c.precision)
	}
	return sum
}

// architectures groups GPUs by compute capability, the group with the highest peak first.
func (c Choice) architectures(gpus []driver.GPU) (groups [][]driver.GPU) {
	for _, g := range gpus {
		i := slices.IndexFunc(groups, func(group []driver.GPU) bool { return group[0].Major == g.Major && group[0].Minor == g.Minor })
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], g)
	}
	slices.SortStableFunc(groups, func(a, b []driver.GPU) int { return cmp.Compare(c.peak(b), c.peak(a)) })
	return groups
}

// Bytes of free memory. Every base runs in roomy. With less than cramped, a card may fail at work that is dealt to single
// cards, such as a classifier's replicas, so it is not joined to cards that have much more.
const roomy, cramped = 6e9, 2e9

// worth is what some cards add to a run. A card counts by the part of its memory that is free, since the programs that
// hold the rest compute there too. One that may lack room for the run counts only if no other has it.
func worth(cards []card) (sum float64) {
	for _, c := range cards {
		share := float64(c.free+1) / float64(c.Memory+1)
		if c.free < roomy {
			share /= 1000
		}
		sum += share * peakOf(c.GPU, c.precision)
	}
	return sum
}
