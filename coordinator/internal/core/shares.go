package core

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// share splits the sample into consecutive shards, one for each worker, so that the last worker ends as early as
// possible. A shard may be empty. Within one device type, who computes an example changes no bit of the sum.
func share(ids []uint32, speeds map[string]float64, lanes int) map[string][]uint32 {
	if len(speeds) == 0 {
		return nil
	}
	weights, total := capacities(len(ids), speeds, lanes), 0.0
	for _, w := range weights { // whole numbers
		total += w
	}
	shares := make(map[string][]uint32, len(speeds))
	from, sum := 0, 0.0
	for _, name := range slices.Sorted(maps.Keys(speeds)) {
		sum += weights[name]
		to := min(max(int(math.Round(float64(len(ids))*sum/total)), from), len(ids))
		shares[name] = ids[from:to:to]
		from = to
	}
	return shares
}

// usable clamps a speed to sane bounds. It returns 1 for an unknown speed.
func usable(s float64) float64 {
	if !(s > 0) || math.IsInf(s, 0) {
		return 1
	}
	return min(max(s, 1e-6), 1e9)
}

// checkPartition reports an error unless every id of the sample is in exactly one shard, and the shards hold
// nothing else. An example in two shards would contribute twice, and exceed the sensitivity. The errors name no id
// and no number, since both are private.
func checkPartition(ids []uint32, shares map[string][]uint32) error {
	left := make(map[uint32]struct{}, len(ids))
	for _, id := range ids {
		left[id] = struct{}{}
	}
	if len(left) != len(ids) {
		return fmt.Errorf("a sample names an example twice")
	}
	for name, part := range shares {
		for _, id := range part {
			if _, ok := left[id]; !ok {
				return fmt.Errorf("the shard of worker %s is no part of the sample or overlaps another shard", name)
			}
			delete(left, id)
		}
	}
	if len(left) != 0 {
		return fmt.Errorf("the shards do not cover the sample")
	}
	return nil
}
