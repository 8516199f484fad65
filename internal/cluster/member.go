package cluster

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// Time limits of requests between coordinators.
const (
	handOverTime   = 5 * time.Second
	askAgain       = 500 * time.Millisecond
	joinRequest    = 25 * time.Second
	statusRequest  = 5 * time.Second
	statusHereTime = 2 * time.Second // for a status that is asked for every second
)

// member is this coordinator as one replica of the cluster: who it is, its copy of the state, and
// its way to the others. The parts that deal with other coordinators embed it.
type member struct {
	id    *certs.Identity
	self  jobs.Announce // where others reach it
	store *coordinator.Store
	port  *peer.Port
	log   *slog.Logger
}

// leads reports whether this coordinator believes that it is the leader.
func (m *member) leads() bool {
	_, leads := m.store.Leads()
	return leads
}

// knowsLeader reports whether this coordinator leads, or knows who does.
func (m *member) knowsLeader() bool {
	leader, _ := m.store.Node().Leader()
	return leader != ""
}

// client returns a client of the coordinators at these addresses.
func (m *member) client(addresses ...string) (*api.Client, error) {
	return api.NewClient(api.ClientOptions{Addresses: addresses, HTTP: m.port.Client("")})
}

// statusAt asks one coordinator for what it knows itself.
func (m *member) statusAt(ctx context.Context, address raft.ServerAddress, timeout time.Duration) (api.Status, error) {
	c, err := m.client(string(address))
	if err != nil {
		return api.Status{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.Here(ctx)
}

// otherAddresses returns those in raft's configuration, which is known before the rest of the log.
func (m *member) otherAddresses() (addresses []string) {
	for _, s := range m.store.Node().Servers() {
		if string(s.ID) != m.self.Replica {
			addresses = append(addresses, string(s.Address))
		}
	}
	return addresses
}

// raftAddress returns a replica's address in raft's configuration, or "" if it is not in there.
func (m *member) raftAddress(id string) string {
	for _, s := range m.store.Node().Servers() {
		if string(s.ID) == id {
			return string(s.Address)
		}
	}
	return ""
}

// handOver gives the leadership to another coordinator, if this one has it and there is another.
func (m *member) handOver() {
	if !m.leads() || len(m.store.Node().Servers()) < 2 {
		return
	}
	if err := m.store.Node().TransferLeadership("", handOverTime); err != nil {
		m.log.Warn("the leadership could not be handed over; the others will elect a leader", "cause", err)
	}
}

// notLeader returns the error that sends a client on to the leader.
func (m *member) notLeader() error {
	id, address := m.store.Node().Leader()
	if id == m.store.Node().ID() {
		address = "" // it does not know its successor yet
	}
	return api.NotLeader{Leader: string(address)}
}

// Current implements api.Cluster.
func (m *member) Current(context.Context) error {
	if !m.leads() {
		return m.notLeader()
	}
	err := m.store.Barrier()
	if errors.Is(err, coordinator.ErrDeposed) {
		return m.notLeader()
	}
	return err
}

// asLeader calls do once this coordinator, which must lead, has applied the whole log. It translates
// the store's errors into those of the API.
func (m *member) asLeader(ctx context.Context, do func() error) error {
	if err := m.Current(ctx); err != nil {
		return err
	}
	err := do()
	switch {
	case errors.Is(err, coordinator.ErrDeposed):
		return m.notLeader()
	case errors.As(err, new(coordinator.Refusal)), errors.Is(err, terminal.ErrUsage):
		return api.Refused{Err: err}
	}
	return err
}

// propose puts an entry into the log, with the errors of the API.
func (m *member) propose(e jobs.Entry) error {
	if !m.leads() {
		return m.notLeader()
	}
	answer, err := m.store.ProposeJob(e)
	switch {
	case errors.Is(err, coordinator.ErrDeposed):
		return m.notLeader()
	case answer.Err != nil:
		return api.Refused{Err: answer.Err}
	}
	return err
}

// endJob proposes a job's end while this coordinator leads, and waits until the job is over. It gives
// up on a failure once another coordinator leads, which may succeed, and on a stop once the job has
// been started again.
func (m *member) endJob(ctx context.Context, id jobs.ID, outcome jobs.Outcome, text string) {
	for {
		changed := m.store.Watch()
		view := m.store.Jobs()
		j, _ := view.Job(id)
		if view.Over(id) || outcome == jobs.Stopped && j.State != jobs.Stopping {
			return
		}
		if m.leads() {
			_, err := m.store.ProposeJob(jobs.Finish{Job: id, Outcome: outcome, Text: text})
			if err == nil {
				return
			}
			if !errors.Is(err, coordinator.ErrDeposed) {
				m.log.Error("the job's end could not be recorded", "cause", err)
			}
		} else if outcome == jobs.Failed {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-time.After(askAgain):
		}
	}
}
