package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/process/clock"
)

const (
	memberLook = time.Second
	// One that hears of no leader for so long asks the others whether it is still one of them.
	unledTime     = 3 * time.Second
	statusRequest = 5 * time.Second
)

// watchMembership finds out whether the cluster goes on without this coordinator: it was removed, or
// another one has its place. Raft does not tell whom it leaves out.
func (n *node) watchMembership(ctx context.Context) error {
	led := time.Now()
	for clock.Sleep(ctx, memberLook) == nil {
		member := n.logged(n.self.Replica) != ""
		if member && n.follows() {
			led = time.Now()
			n.outside.Store(nil)
			continue
		}
		if member && time.Since(led) < unledTime {
			continue
		}
		others, known := n.membersByOthers(ctx)
		switch out := n.outside.Load() != nil; {
		case !known: // nobody leads, or nobody is reached: what it knows is all there is
		case slices.ContainsFunc(others, func(r api.Replica) bool { return r.ID == n.self.Replica }):
			n.outside.Store(nil)
		case !out && n.store.Node().Knows([]string{n.self.Replica}): // else it has not joined yet
			err := n.leftOut(others)
			n.log.Error("this coordinator is no part of the cluster any more, and refuses clients", "cause", err)
			n.outside.Store(&err)
		}
	}
	return nil
}

// membersByOthers are the cluster's replicas by the word of one that leads.
func (n *node) membersByOthers(ctx context.Context) (members []api.Replica, known bool) {
	addresses := slices.Concat(n.others(), n.o.Join)
	if len(addresses) == 0 {
		return nil, false
	}
	c, err := n.toLeader(addresses)
	if err != nil {
		return nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, statusRequest)
	defer cancel()
	s, err := c.Status(ctx)
	return s.Replicas, err == nil && s.Leader != "" && s.Leader == s.Replica && s.Cluster == n.id.Cluster
}

func (n *node) leftOut(members []api.Replica) error {
	how, addresses := "was removed from the cluster", []string{}
	for _, r := range members {
		addresses = append(addresses, r.Address)
		if r.Name == n.id.Name {
			how = "was replaced by another one of its name, at " + r.Address
		}
	}
	return fmt.Errorf("coordinator %s %s, and what it knows is old: ask %s. It may be stopped, or started with a new --state to join anew"+replica.InMachineFolder, n.id.Name, how, strings.Join(addresses, ","))
}

// outsider is why this coordinator is no part of the cluster any more; nil if it is one.
func (n *node) outsider() error {
	if err := n.outside.Load(); err != nil {
		return *err
	}
	return nil
}

// inside lets requests through while this coordinator is part of the cluster. Clients take the answer
// for a failure that may pass, and ask the next one.
func (n *node) inside(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := n.outsider()
		if err == nil {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusServiceUnavailable)
		_ = json.NewEncoder(w).Encode(map[string]string{"error": err.Error()})
	})
}
