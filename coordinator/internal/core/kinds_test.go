package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// contribution is an example's vector as a kind of device computes it: each rounds in its
// own way.
func contribution(id uint32, kind string) [4]int32 {
	r := rand.New(rand.NewPCG(uint64(id), 0))
	var v [4]int32
	for i := range v {
		v[i] = int32(r.IntN(2000) - 1000)
		if kind == "gpu" {
			v[i] += int32(r.IntN(3) - 1)
		}
	}
	return v
}

// sumOf is what the workers of a generation add up.
func sumOf(kinds map[string]string, shares map[string][]uint32) (sum [4]int32) {
	for name, ids := range shares {
		for _, id := range ids {
			for i, v := range contribution(id, kinds[name]) {
				sum[i] += v
			}
		}
	}
	return sum
}

// TestAnExampleMovesNoOtherToAnotherKind: the sums of two samples that differ in one
// example differ in this one's contribution, whoever computes it, though the kinds of
// device round differently. That is the sensitivity which the noise is made for.
func TestAnExampleMovesNoOtherToAnotherKind(t *testing.T) {
	kinds := map[string]string{"a": "cpu", "b": "gpu", "c": "cpu", "d": "gpu"}
	speeds := map[string]float64{"a": 30, "b": 200, "c": 25, "d": 180}
	ours := func(s *Sampled) map[string][]uint32 {
		c := New(Config{MinWorkers: 1, Kinds: map[string]float64{"cpu": 1, "gpu": 7}}, NoCheckpoint)
		for name, kind := range kinds {
			c.Step(Joined{name, kind, speeds[name]})
		}
		c.sample = s
		return c.divide(c.active())
	}
	naive := func(s *Sampled) map[string][]uint32 { return share(s.IDs, speeds, 1) }
	// moved reports whether one example more changed the sum by anything but itself.
	moved := func(split func(*Sampled) map[string][]uint32, with Sampled, at int) bool {
		without := Sampled{IDs: slices.Delete(slices.Clone(with.IDs), at, at+1), KindCoins: slices.Delete(slices.Clone(with.KindCoins), at, at+1)}
		a, b := sumOf(kinds, split(&with)), sumOf(kinds, split(&without))
		for i := range a {
			a[i] -= b[i]
		}
		return a != contribution(with.IDs[at], "cpu") && a != contribution(with.IDs[at], "gpu")
	}
	found := 0
	rapid.Check(t, func(t *rapid.T) {
		ids := rapid.SliceOfNDistinct(rapid.Uint32Max(1000), 1, 60, rapid.ID).Draw(t, "ids")
		slices.Sort(ids)
		with := Sampled{IDs: ids}
		for _, id := range ids {
			with.KindCoins = append(with.KindCoins, rand.New(rand.NewPCG(uint64(id), 1)).Uint64())
		}
		if err := checkPartition(ids, ours(&with)); err != nil {
			t.Fatal(err)
		}
		at := rapid.IntRange(0, len(ids)-1).Draw(t, "at")
		if moved(ours, with, at) {
			t.Fatalf("example %d moves others", ids[at])
		}
		if moved(naive, with, at) {
			found++
		}
	})
	if found == 0 {
		t.Error("the split by speeds alone passes, too: this test sees nothing")
	}
}

// TestKindsShareAsDeclared: by the speeds that the config declares and the number of
// workers, not by what these announce.
func TestKindsShareAsDeclared(t *testing.T) {
	limits := limitsOf(map[string]float64{"cpu": 1, "gpu": 6}, map[string]string{"a": "cpu", "b": "cpu", "c": "gpu"})
	count := map[string]int{}
	for range 80_000 {
		count[kindOf(limits, rand.Uint64())]++
	}
	// 20,000 ± 122 of the processors; six deviations.
	if got := count["cpu"]; got < 19_270 || got > 20_730 || count["gpu"] != 80_000-got {
		t.Errorf("%v", fmt.Sprint(count))
	}
}
