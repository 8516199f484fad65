package cluster

import (
	"errors"
	"fmt"
	"time"

	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/network/bus"
)

// leaderRouted reports whether messages pass between this server of the bus and that of
// the leader. While this replica knows of none, a majority shows as much.
func (n *node) leaderRouted() bool {
	leader, _ := n.store.Node().Leader()
	if leader == "" {
		return n.busRouted() == nil
	}
	at, ok := n.server().Heard()[replica.Name(leader)]
	return ok && time.Since(at) < bus.PulseLimit
}

// busRouted is nil if messages pass between this server of the bus and those of a
// majority of the coordinators, itself among them.
func (n *node) busRouted() error {
	server := n.server()
	if server == nil {
		return errors.New("this coordinator has not joined the cluster yet")
	}
	heard, now := server.Heard(), time.Now()
	voters, routed := 0, 0
	for _, s := range n.store.Node().Servers() {
		if !s.Voter {
			continue
		}
		voters++
		if at, ok := heard[replica.Name(s.ID)]; ok && now.Sub(at) < bus.PulseLimit {
			routed++
		}
	}
	if voters > 0 && routed <= voters/2 {
		return fmt.Errorf("messages pass between this server of the message bus and those of %d of %d coordinators, itself among them", routed, voters)
	}
	return nil
}
