package runplan

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/nn/draws"
)

// Split returns the units that the run trains on, and those that it holds out (nil if it holds
// none out). A unit's place follows from its own images and the config, so that the keys may be
// public. The accountant gets nothing for a share: every step samples the same one, and who is
// in it is no secret.
//
// The held-out units are the same for every seed, so that no run trains on what another is
// scored on; the shares of one seed lie within one another.
func (r *Plan) Split(data dataset.Dataset, all *dataset.Units) (training, heldOut *dataset.Units) {
	training = all
	if share := r.HoldOut(); share > 0 {
		key := draws.SeedKey(0, "held-out units")
		coins := dataset.Coins(key[:], data, all)
		heldOut = all.Select(func(u int) bool { return coins[u] < share })
		training = all.Select(func(u int) bool { return coins[u] >= share })
	}
	if r.Spec.Partial() {
		key := draws.SeedKey(r.Spec.Seed, "share of the units")
		coins := dataset.Coins(key[:], data, training)
		training = training.Select(func(u int) bool { return coins[u] < r.Spec.DataShare })
	}
	if r.Spec.Data.Repeat {
		training = training.Repeated(r.Spec.Nominal())
	}
	return training, heldOut
}
