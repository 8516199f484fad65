package cluster

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
)

// form begins a new cluster's ledger at an operator's request. Unlike a flag, a request is not repeated by a
// restart or a rollback.
//
// Every coordinator of --join must answer and have no ledger, since a silent one may hold the only copy.
// The one with the first name forms the cluster, so that two requests at once make one ledger.
func (m *membership) form(ctx context.Context) error {
	if len(m.store.Node().Servers()) > 0 {
		return formedAlready(m.id.Name)
	}
	founder := m.id.Name
	founderAddress := ""
	for _, address := range m.seeds {
		if address == m.self.Port {
			continue
		}
		other, err := m.statusAt(ctx, raft.ServerAddress(address), statusHereTime)
		if err != nil {
			return fmt.Errorf("all coordinators must run before a cluster is formed, since one may have a ledger: %s",
				sentence(err))
		}
		if len(other.Replicas) > 0 {
			return formedAlready(other.Replica)
		}
		if other.Replica < founder {
			founder = other.Replica
			founderAddress = address
		}
	}
	if founderAddress != "" {
		return api.NotLeader{Leader: founderAddress}
	}
	if err := m.store.Form(); err != nil {
		return api.Refused{Err: err}
	}
	m.log.Info("this coordinator has formed a new cluster, with an empty ledger")
	return nil
}

func formedAlready(coordinator string) error {
	return api.Refused{Err: fmt.Errorf("the cluster is formed already: coordinator %s has its ledger", coordinator)}
}
