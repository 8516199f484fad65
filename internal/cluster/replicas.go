package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// lockReplica keeps a replica's joining and its removal apart. Each changes raft's configuration and then
// the state: a join in between would leave a voter that the state has removed for good.
func (m *membership) lockReplica(id string) (unlock func()) {
	v, _ := m.changing.LoadOrStore(id, new(sync.Mutex))
	mu := v.(*sync.Mutex)
	mu.Lock()
	return mu.Unlock
}

// AddReplica implements api.Cluster.
func (m *membership) AddReplica(ctx context.Context, r api.NewReplica) error {
	defer m.lockReplica(r.ID)()
	if err := m.Current(ctx); err != nil {
		return err
	}
	if err := m.versionNewLog(ctx); err != nil {
		return err
	}
	if err := m.checkNewReplica(ctx, r); err != nil {
		return err
	}
	if err := m.store.Node().AddReplica(raft.ServerID(r.ID), raft.ServerAddress(r.Address), changeTime); err != nil {
		return m.apiError(err)
	}
	if err := m.propose(jobs.Announce{Replica: r.ID, Port: r.Address, Bus: r.Bus, Routes: r.Routes}); err != nil {
		return err
	}
	for _, a := range m.store.Jobs().Replicas { // r may have taken another's place
		if m.halfRemoved(a.Replica) {
			if err := m.propose(jobs.Forget{Replica: a.Replica}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (m *membership) checkNewReplica(ctx context.Context, r api.NewReplica) error {
	if err := m.store.Jobs().StaysOut(r.ID); err != nil {
		return api.Refused{Err: fmt.Errorf("%w%s", err, replica.InMachineFolder)}
	}
	// One that joined before and was stopped halfway names the replicas of an earlier time.
	if len(r.Log) > 0 && !m.store.Node().Knows(r.Log) {
		return api.Refused{Err: fmt.Errorf("coordinator %[1]s has another ledger than this cluster, "+
			"and would lose it. Keep both folders, for either may be the only one that knows what was spent: "+
			"if coordinator %[2]s began this cluster by mistake, start %[2]s with a new --state, with --join "+
			"and without --init; if not, start %[1]s with a new one"+replica.InMachineFolder, r.Name, m.id.Name)}
	}
	if refused, err := m.port.RaftLayer().Meet(r.Address); refused {
		return api.Refused{Err: err}
	} else if err != nil {
		return fmt.Errorf("coordinator %s does not answer at %s, where the others are to reach it "+
			"(--listen, --advertise; --address of 'dploda cluster join'): %w", r.Name, r.Address, err)
	}
	return m.refuseTwin(ctx, r)
}

// refuseTwin asks the replica that r would replace whether it still runs. Raft's heartbeats cannot
// tell: a busy machine misses them, and a new leader has heard none yet.
func (m *membership) refuseTwin(ctx context.Context, r api.NewReplica) error {
	ctx = context.WithoutCancel(ctx) // a client that gives up must not pass for the twin's silence
	for _, s := range m.store.Node().Servers() {
		if replica.Name(s.ID) != r.Name || string(s.Address) == r.Address || s.Replaced {
			continue
		}
		if status, err := m.statusAt(ctx, s.Address, statusRequest); err == nil && status.Replica == r.Name {
			return fmt.Errorf("replica %s is part of the cluster already and answers at %s as %s: "+
				"stop or remove it, or give the new one another name", r.Name, s.Address, s.ID)
		}
	}
	return nil
}

// RemoveReplica implements api.Cluster.
func (m *membership) RemoveReplica(ctx context.Context, id string) error {
	defer m.lockReplica(id)()
	if err := m.Current(ctx); err != nil {
		return err
	}
	if m.store.Jobs().StaysOut(id) != nil && m.raftAddress(id) == "" {
		return nil // asked again: the leader that removed it lost the lead before it could answer
	}
	if err := m.store.Node().RemoveReplica(raft.ServerID(id), changeTime); err != nil && !m.halfRemoved(id) {
		return m.apiError(err)
	}
	return m.propose(jobs.Forget{Replica: id, ForGood: true})
}

// halfRemoved reports whether the state still names a replica that raft's configuration has lost.
func (m *membership) halfRemoved(id string) bool {
	announced := slices.ContainsFunc(m.store.Jobs().Replicas, func(a jobs.Announce) bool { return a.Replica == id })
	return announced && m.raftAddress(id) == ""
}

// TransferLeadership implements api.Cluster.
func (m *membership) TransferLeadership(_ context.Context, to string) error {
	if !m.leads() {
		return m.notLeader()
	}
	return m.apiError(m.store.Node().TransferLeadership(raft.ServerID(to), handOverTime))
}

// apiError translates the error of a change of raft's configuration.
func (m *membership) apiError(err error) error {
	switch {
	case errors.Is(err, replica.ErrNotLeader):
		return m.notLeader()
	case errors.As(err, new(replica.Refused)):
		return api.Refused{Err: err}
	}
	return err
}
