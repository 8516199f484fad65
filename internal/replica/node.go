// Package replica is one replica of the coordinators' log: hashicorp/raft with
// its files on disk, alone or among others. It knows nothing of the entries.
package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/dploda/dploda/internal/system/disk"
)

// Timings of raft. The zero value means the recommended ones: a leader that dies
// is replaced within 1.0 to 1.4 s. Shorter ones elect leaders on a busy machine
// for no reason.
type Timings struct {
	Heartbeat time.Duration // how long a follower waits for its leader, or a candidate for votes
	Lease     time.Duration // how long a leader goes on without a quorum; at most Heartbeat
}

// TimingsFor returns the timings with this heartbeat, in the proportions of the recommended ones. 0 gives those.
func TimingsFor(heartbeat time.Duration) Timings {
	return Timings{Heartbeat: heartbeat, Lease: heartbeat * 4 / 5}
}

const (
	defaultHeartbeat = 500 * time.Millisecond
	defaultLease     = 400 * time.Millisecond
	// A leader whose log's disk has hung for so many times the heartbeat's is silent.
	hungBeats = 10

	// How long a follower waits to hear that an entry is committed, when no other
	// entry follows.
	commitTime = 20 * time.Millisecond

	// Entries have some hundred bytes: these bound the replay at a start to a
	// part of a second, and let a replica that was away for some hundred steps
	// catch up without a snapshot.
	snapshotThreshold = 4096
	trailingLogs      = 4096
	keptSnapshots     = 2

	// How long one message to another replica may take before it is sent anew.
	messageTime = 2 * time.Second
	maxPool     = 3
)

// Options say what a replica is and where its files are.
type Options struct {
	Dir       string           // of log and snapshots, made if needed
	ID        raft.ServerID    // see ReadOrMakeID
	Stream    raft.StreamLayer // to the others; nil means alone for ever
	Bootstrap bool             // if there is no log yet: begin one with this replica as the only voter
	Timings   Timings
	FSM       raft.FSM
	// Verify, if given, sees log and snapshots before raft does; on its error the
	// replica is not started.
	Verify func(raft.LogStore, raft.SnapshotStore) error
	Logger *slog.Logger
	// WrapLog, if given, is put between raft and its log.
	WrapLog func(raft.LogStore) raft.LogStore
}

// Node is a running replica. It is safe for concurrent use.
type Node struct {
	dir       string
	id        raft.ServerID
	timings   Timings
	raft      *raft.Raft
	store     *raftboltdb.BoltStore
	logs      *watchedLog // store, as raft writes it
	terms     *patient    // the same, for terms and votes
	transport transport
	contacts  *contacts // nil when alone

	leadership chan Leadership
	stop       chan struct{}
	running    sync.WaitGroup
	shutdown   sync.Once
}

// transport is what both of raft's own transports are.
type transport interface {
	raft.Transport
	Close() error
}

// Open starts the replica in o.Dir. It does not wait for a leader.
func Open(o Options) (_ *Node, err error) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	n := &Node{dir: o.Dir, id: o.ID, timings: o.Timings, leadership: make(chan Leadership, 1), stop: make(chan struct{})}
	if n.timings == (Timings{}) {
		n.timings = Timings{defaultHeartbeat, defaultLease}
	}
	if err := disk.MakePrivate(o.Dir); err != nil {
		return nil, fmt.Errorf("the ledger's folder cannot be made: %w", err)
	}
	if o.Verify != nil {
		there, err := verify(o.Dir, o.Verify)
		if err != nil {
			return nil, err
		}
		if there {
			o.Verify = nil
		}
	}
	if n.store, err = openLog(o.Dir); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = n.Shutdown()
		}
	}()
	quiet := hclog.New(&hclog.LoggerOptions{Name: "raft", Level: hclog.Error, Output: &slogWriter{logger: o.Logger}, DisableTime: true})
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(o.Dir, keptSnapshots, quiet)
	if err != nil {
		return nil, fmt.Errorf("the ledger's snapshots in %s cannot be opened: %w", o.Dir, err)
	}
	if o.Verify != nil {
		if err := o.Verify(n.store, snapshots); err != nil {
			return nil, err
		}
	}
	tidy, err := openSnapshots(o.Dir, snapshots)
	if err != nil {
		return nil, err
	}
	if err := n.start(o, tidy, quiet); err != nil {
		return nil, fmt.Errorf("the ledger in %s cannot be started; what it holds is intact: %w", o.Dir, n.logs.cause(err))
	}
	n.running.Go(n.follow)
	return n, nil
}

func (n *Node) start(o Options, snapshots raft.SnapshotStore, logger hclog.Logger) error {
	conf := raft.DefaultConfig()
	conf.LocalID = n.id
	conf.Logger = logger
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = n.timings.Heartbeat, n.timings.Heartbeat, n.timings.Lease
	conf.CommitTimeout = commitTime
	conf.SnapshotThreshold, conf.TrailingLogs = snapshotThreshold, trailingLogs
	conf.NoLegacyTelemetry = true
	n.logs = &watchedLog{LogStore: n.store}
	n.terms = &patient{StableStore: n.store, log: o.Logger, stop: n.stop}
	if o.WrapLog != nil {
		n.logs.LogStore = o.WrapLog(n.store)
	}
	if o.Stream == nil {
		_, n.transport = raft.NewInmemTransport(raft.ServerAddress(n.id))
	} else {
		n.contacts = newContacts(n.id, raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: o.Stream, MaxPool: maxPool, Timeout: messageTime, Logger: logger,
			// No pipelines: an entry waits for the one before it here, and one whose
			// leader loses its office while it is full waits for itself, so that raft's
			// shutdown waits for ever.
			MaxRPCsInFlight: 1,
		}), n.terms.trouble, func() bool { return n.logs.hangs(hungBeats * n.timings.Heartbeat) })
		n.transport = n.contacts
	}
	if o.Bootstrap {
		if err := n.bootstrap(conf, snapshots); err != nil {
			return err
		}
	}
	// raft writes its term at the start, and panics if it cannot.
	err := n.rewriteTerm()
	if err != nil {
		return err
	}
	n.raft, err = raft.NewRaft(conf, o.FSM, n.logs, n.terms, snapshots, n.transport)
	if err != nil {
		return err
	}
	if o.Stream == nil {
		return n.campaignNow()
	}
	n.contacts.raft.Store(n.raft)
	n.running.Go(func() { n.contacts.run(n.stop) })
	return nil
}

// campaignNow spares the only voter its wait for a leader: raft checks the heartbeat timeout as soon
// as it is shortened. Short timeouts throughout would wake the process at each lease.
func (n *Node) campaignNow() error {
	usual := n.raft.ReloadableConfig()
	longer := usual
	longer.HeartbeatTimeout++
	longer.ElectionTimeout++
	return errors.Join(n.raft.ReloadConfig(longer), n.raft.ReloadConfig(usual))
}

// rewriteTerm finds out whether the log's file can be written, without a change.
func (n *Node) rewriteTerm() error {
	term, err := n.store.GetUint64(currentTerm)
	if errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return nil // a new file, which was just written
	}
	if err != nil {
		return err
	}
	return n.store.SetUint64(currentTerm, term)
}

// currentTerm is raft's key for its term.
var currentTerm = []byte("CurrentTerm")

// bootstrap makes this replica the one voter of a log without entries. An
// interrupted bootstrap has left a term and no entry; raft would take it for a
// log whose voters it does not know.
func (n *Node) bootstrap(conf *raft.Config, snapshots raft.SnapshotStore) error {
	last, err := n.logs.LastIndex()
	if err != nil || last > 0 {
		return err
	}
	if list, err := snapshots.List(); err != nil || len(list) > 0 {
		return err
	}
	if err := n.store.SetUint64(currentTerm, 0); err != nil {
		return err
	}
	voters := raft.Configuration{Servers: []raft.Server{{ID: conf.LocalID, Address: n.transport.LocalAddr()}}}
	return raft.BootstrapCluster(conf, n.logs, n.store, snapshots, n.transport, voters)
}

// Shutdown stops the replica, waits for it and closes its files.
func (n *Node) Shutdown() error {
	var err error
	n.shutdown.Do(func() {
		close(n.stop)
		if n.raft != nil {
			err = n.raft.Shutdown().Error()
		}
		n.running.Wait()
		if n.transport != nil {
			err = errors.Join(err, n.transport.Close())
		}
		if n.store != nil {
			err = errors.Join(err, n.store.Close())
		}
	})
	return err
}

// ID is this replica's own.
func (n *Node) ID() raft.ServerID { return n.id }

// Leader is who leads as far as this replica knows; empty if it knows of none.
func (n *Node) Leader() (raft.ServerID, raft.ServerAddress) {
	address, id := n.raft.LeaderWithID()
	return id, address
}

// Term is the highest that this replica has seen. It grows with every election,
// so alone with every start.
func (n *Node) Term() uint64 { return n.raft.CurrentTerm() }

// Leadership says whether this replica leads, and in which term.
type Leadership struct {
	Term    uint64
	Leading bool
}

// Leadership delivers every change, or the last one if the receiver is slow: two
// values with Leading and different terms mean that leadership was lost in
// between. A replica that was stopped by force learns late that it was deposed:
// only a successful Apply shows that it still leads.
func (n *Node) Leadership() <-chan Leadership { return n.leadership }

// Leads is the leadership at this moment, with the same reservation.
func (n *Node) Leads() Leadership {
	for {
		// raft steps down before it raises its term, and raises its term before it
		// leads: with equal terms on both sides the state belongs to the term.
		before := n.raft.CurrentTerm()
		state := n.raft.State()
		if after := n.raft.CurrentTerm(); after == before {
			return Leadership{Term: after, Leading: state == raft.Leader}
		}
	}
}

// follow passes leadership on; what was not received is replaced.
func (n *Node) follow() {
	for {
		select {
		case <-n.raft.LeaderCh():
		case <-n.stop:
			return
		}
		l := n.Leads()
		select {
		case <-n.leadership:
		default:
		}
		n.leadership <- l // buffered, and nobody else sends
	}
}
