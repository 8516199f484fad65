package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/system/clock"
)

const (
	rivalsEvery = 3 * time.Second
	// rivalMemory is how long a rival counts after it has fallen silent, as it does during a restart.
	rivalMemory = 10 * time.Minute
)

// rivals looks for coordinators that have another ledger under this cluster's id. Each ledger would hand out
// the whole budget, and neither can tell that it is the true one. So both admit nothing until one is gone.
type rivals struct {
	*member
	seeds []string // --join

	mu    sync.Mutex
	found map[raft.ServerAddress]rival
}

type rival struct {
	name string
	seen time.Time
}

// watch asks the other coordinators which ledger they have, until ctx ends.
func (r *rivals) watch(ctx context.Context) error {
	for ctx.Err() == nil {
		var asking sync.WaitGroup
		for _, address := range r.doubtful() {
			asking.Go(func() { r.ask(ctx, address) })
		}
		asking.Wait()
		_ = clock.Sleep(ctx, rivalsEvery)
	}
	return nil
}

// doubtful returns the addresses of the coordinators that raft does not vouch for.
func (r *rivals) doubtful() []raft.ServerAddress {
	servers := r.store.Node().Servers()
	if len(servers) == 0 { // this coordinator has no ledger yet
		return nil
	}
	addresses := map[raft.ServerAddress]bool{r.store.Node().Stranger(): true}
	for _, seed := range r.seeds {
		addresses[raft.ServerAddress(seed)] = true
	}
	leader, _ := r.store.Node().Leader()
	for _, s := range servers {
		addresses[s.Address] = true
		if s.Reachable || s.ID == leader {
			delete(addresses, s.Address)
			r.forget(s.Address)
		}
	}
	delete(addresses, "")
	return slices.Collect(maps.Keys(addresses))
}

func (r *rivals) ask(ctx context.Context, address raft.ServerAddress) {
	other, err := r.statusAt(ctx, address, statusHereTime)
	if err != nil {
		return
	}
	if !r.hasAnotherLedger(other) {
		r.forget(address)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.found[address]; !known {
		r.log.Error("another ledger has this cluster's id: nothing is admitted", "coordinator", other.Replica)
	}
	r.found[address] = rival{name: other.Replica, seen: time.Now()}
}

// hasAnotherLedger reports whether a coordinator's log and this one's have no replica in common. Their ids are random.
func (r *rivals) hasAnotherLedger(other api.Status) bool {
	var ids []string
	for _, replica := range other.Replicas {
		ids = append(ids, replica.ID)
	}
	return len(ids) > 0 && !slices.Contains(ids, r.self.Replica) && !r.store.Node().Knows(ids)
}

func (r *rivals) forget(address raft.ServerAddress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.found, address)
}

// check returns an error while there is a rival.
func (r *rivals) check() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, address := range slices.Sorted(maps.Keys(r.found)) {
		if other := r.found[address]; time.Since(other.seen) < rivalMemory {
			return fmt.Errorf("there are two ledgers: coordinator %s at %s has another one than %s, so no job "+
				"or budget is admitted. Keep both state folders, and give the coordinator that began anew "+
				"an empty one (docs/operations.md#two-ledgers)", other.name, address, r.id.Name)
		}
	}
	return nil
}

// refuse is check, with the error of the API.
func (r *rivals) refuse() error {
	if err := r.check(); err != nil {
		return api.Refused{Err: err}
	}
	return nil
}
