package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// mostSeeds bounds the runs for one setting of a comparison.
const mostSeeds = 100

// parseSeeds reads the seeds of a sweep: their number, or a list such as 42,43,44. A list of one needs brackets.
func parseSeeds(text string) ([]uint64, error) {
	if !strings.ContainsAny(text, ",[") {
		count, err := strconv.Atoi(strings.TrimSpace(text))
		if err != nil || count < 1 || count > mostSeeds {
			return nil, fmt.Errorf("--seeds must lie from 1 to %d, or list the seeds as in 42,43,44, not %q", mostSeeds, text)
		}
		return firstSeeds(count), nil
	}
	var seeds []uint64
	for item := range strings.SplitSeq(strings.Trim(text, "[], "), ",") {
		seed, err := strconv.ParseUint(strings.TrimSpace(item), 10, 64)
		if err != nil || slices.Contains(seeds, seed) || len(seeds) == mostSeeds {
			return nil, fmt.Errorf("--seeds must list from 1 to %d different whole numbers, none of them negative, not %q", mostSeeds, text)
		}
		seeds = append(seeds, seed)
	}
	return seeds, nil
}

func firstSeeds(count int) []uint64 {
	seeds := make([]uint64, count)
	for i := range seeds {
		seeds[i] = uint64(i + 1)
	}
	return seeds
}

// SeedValues returns the seed of each run of a setting.
func (s *CompareSpec) SeedValues() []uint64 {
	if s.Sweep != nil {
		return s.Sweep.seeds
	}
	return firstSeeds(s.Seeds)
}
