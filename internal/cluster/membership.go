package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/system/clock"
)

const (
	// changeTime bounds one change of raft's configuration.
	changeTime = 20 * time.Second
	// strandedTime is how long a coordinator that has moved waits for a leader before it suspects
	// that all have moved.
	strandedTime = 5 * time.Second
)

// membership keeps the set of coordinators. It makes this one join (this file), notices when this one
// is left out (outside.go), and on the leader adds and removes others (replicas.go).
type membership struct {
	*member
	founds bool     // this coordinator begins a new cluster
	seeds  []string // --join

	outside  atomic.Pointer[error] // why this coordinator is no member; nil while it is one
	changing sync.Map              // a *sync.Mutex by replica id; see lockReplica
}

// join waits until this coordinator's own copy of the state names it, and so all that were announced
// before it. Of any two servers of the message bus, one is thus told of the other at its start, and
// dials it for ever. Their gossip alone would leave holes, with workers whom the leader cannot hear.
func (m *membership) join(ctx context.Context) error {
	var logged []string // the last few causes, which alternate during elections
	since := time.Now()
	accepted := false // the leader has taken the request
	idle := false     // the log has had time to say that it is a member
	for {
		changed := m.store.Watch()
		if slices.Contains(m.store.Jobs().Replicas, m.self) {
			return nil
		}
		var err error
		servers := len(m.store.Node().Servers())
		founding := m.founds && servers < 2
		switch {
		case m.leads():
			err = m.announceAsLeader(ctx)
		case !founding && !accepted && (len(m.seeds) > 0 || idle && len(m.otherAddresses()) > 0):
			err = m.explainNoLeader(m.askLeader(ctx))
			accepted = err == nil
		case idle && len(m.seeds) == 0 && servers == 0:
			err = errors.New("its log names no other coordinator: start it again with --join HOST:PORT of some")
		}
		if time.Since(since) > strandedTime {
			err = cmp.Or(m.stranded(ctx), err)
		}
		err = cmp.Or(m.majorityLost(), err)
		if err != nil && !slices.Contains(logged, err.Error()) && ctx.Err() == nil {
			said := err.Error()
			logged = append(logged[max(0, len(logged)-15):], said)
			m.log.Warn("this coordinator has not joined yet; it goes on asking", "cause", said)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-time.After(askAgain):
			idle = true
		}
	}
}

// stranded returns an error if this coordinator has moved to another address and nobody leads.
func (m *membership) stranded(ctx context.Context) error {
	was := m.raftAddress(m.self.Replica)
	if m.knowsLeader() || was == "" || was == m.self.Port {
		return nil
	}
	// Its own raft also knows no leader when the leader refuses it, and that answer must stand.
	if _, led := m.membersByLeader(ctx); led {
		return nil
	}
	return fmt.Errorf("nobody leads, and by its log it is at %s: if the others were moved, too, stop them all "+
		"and tell each where they are ('dploda replicas readdress --help')", was)
}

// askLeader asks the leader to make this coordinator a replica, or to note its new addresses.
func (m *membership) askLeader(ctx context.Context) error {
	addresses := slices.Clone(m.seeds)
	for _, a := range m.otherAddresses() {
		if !slices.Contains(addresses, a) {
			addresses = append(addresses, a)
		}
	}
	c, err := m.client(addresses...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinRequest)
	defer cancel()
	r := api.NewReplica{
		ID: m.self.Replica, Name: m.id.Name, Address: m.self.Port, Bus: m.self.Bus, Routes: m.self.Routes,
	}
	for _, s := range m.store.Node().Servers() {
		r.Log = append(r.Log, string(s.ID))
	}
	return c.AddReplica(ctx, r)
}

// announceAsLeader puts this coordinator's addresses into raft's configuration and the state.
func (m *membership) announceAsLeader(ctx context.Context) error {
	if err := m.versionNewLog(ctx); err != nil {
		return err
	}
	if err := m.store.Node().AddReplica(m.store.Node().ID(), raft.ServerAddress(m.self.Port), changeTime); err != nil {
		return err
	}
	_, err := m.store.ProposeJob(m.self)
	return err
}

// versionNewLog gives a new cluster's log this program's version. It precedes every Announce: a
// cluster is new until its first one, so no crash leaves a new cluster that looks like an old one.
func (m *membership) versionNewLog(ctx context.Context) error {
	return m.asLeader(ctx, func() error {
		if len(m.store.Jobs().Replicas) > 0 { // only now known: a restarted leader may not have applied its log before
			return nil
		}
		return m.store.RequireLogVersion()
	})
}

// keepAnnounced keeps this coordinator's addresses in raft's configuration and the state, until ctx ends.
func (m *membership) keepAnnounced(ctx context.Context) error {
	said := ""
	for {
		changed := m.store.Watch()
		if err := m.announce(ctx); err != nil && err.Error() != said && ctx.Err() == nil {
			said = err.Error()
			m.log.Warn("this coordinator's addresses are not known to all yet; it goes on asking", "cause", said)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(lastRetry):
		}
		if clock.Sleep(ctx, askAgain) != nil {
			return nil
		}
	}
}

func (m *membership) announce(ctx context.Context) error {
	switch {
	case slices.Contains(m.store.Jobs().Replicas, m.self) && m.raftAddress(m.self.Replica) == m.self.Port:
		return nil
	case m.leads():
		return m.announceAsLeader(ctx)
	}
	return m.askLeader(ctx)
}

// restoreHelps is the remedy once a majority of the replicas has lost the ledger. Replicas with empty
// disks cannot stand in: they have forgotten their votes, so an old ledger could win over the last one.
const restoreHelps = "only a restored checkpoint helps: see 'dploda checkpoint restore --help', " +
	"and keep every state folder that is left"

// majorityLost returns an error if too few replicas of this ledger are left ever to elect a leader.
func (m *membership) majorityLost() error {
	forgotten, lasting := m.store.Node().Forgotten()
	if !lasting {
		return nil
	}
	var names []string
	for _, s := range forgotten {
		names = append(names, replica.Name(s.ID))
	}
	return fmt.Errorf("nobody can lead any more: empty state folders have taken the places of %s, "+
		"and the others that know the ledger are no majority. "+
		"If the old folders are left, start those coordinators on them; if not, %s",
		strings.Join(names, " and "), restoreHelps)
}

// explainNoLeader tells a coordinator with an empty state folder whom it waits for.
func (m *membership) explainNoLeader(err error) error {
	if !errors.As(err, new(api.NotLeader)) || len(m.store.Node().Servers()) > 0 {
		return err
	}
	return fmt.Errorf("%w. This one's state folder is empty: it joins once a majority of the coordinators runs "+
		"that have the ledger. If too few of these have kept their disks, %s. "+
		"If the cluster is new, 'dploda cluster form' begins its ledger", err, restoreHelps)
}
