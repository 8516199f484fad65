package coordinator

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// logStore is the part of bolt that raft writes its log to.
type logStore = raft.LogStore

const (
	ledgerFolder = "ledger"
	ledgerFile   = "raft.db"
	// aloneID is the id of the only replica of a site without a cluster.
	aloneID = "coordinator-1"

	// proposalTime is the timeout of a proposal without a cluster. It allows for a slow disk or a busy machine.
	proposalTime = 30 * time.Second
	// clusterTime is the timeout in a cluster, where another replica can take over.
	clusterTime = 5 * time.Second
)

// raftLedger is the ledger, and beside it the cluster's jobs, in raft.
type raftLedger struct {
	dir    string
	single bool // there is never another replica, so what this one has read is current
	fsm    *fsm
	node   *replica.Node
	// timeout is how long a proposal or a barrier may take.
	timeout time.Duration

	proposing sync.Mutex // entries are built on the ledger's head one after another
	uncertain bool       // it is not known whether the last proposal is in the ledger
	current   uint64     // the last term in which a barrier succeeded; a proposal needs a barrier in its own term

	led atomic.Int64 // when this replica last began to lead, Unix nanoseconds

	stop    chan struct{}
	running sync.WaitGroup
}

// openLedger opens or creates the ledger in stateDir. It replays all entries before raft sees them, so that a damaged
// or edited log is an error here. Without a cluster, the ledger is current when openLedger returns.
func openLedger(stateDir string, logger *slog.Logger, wrap func(logStore) logStore, cluster *Cluster) (_ *raftLedger, err error) {
	l := &raftLedger{dir: filepath.Join(stateDir, ledgerFolder), single: cluster == nil, fsm: newFSM(), timeout: proposalTime, stop: make(chan struct{})}
	var verified *ledger.Machine
	o := replica.Options{
		Dir: l.dir, ID: aloneID, Bootstrap: true, FSM: l.fsm, Logger: logger, WrapLog: wrap,
		Verify: func(logs raft.LogStore, snapshots raft.SnapshotStore) (err error) {
			verified, _, err = replay(l.dir, logs, snapshots)
			if err == nil {
				err = unknownVersion(stateDir, verified.View())
			}
			return err
		},
	}
	if cluster != nil {
		l.timeout = clusterTime
		others := cluster.Port.RaftLayer()
		l.fsm.others = others
		o.WrapLog = func(store logStore) logStore { return versionedLog{store, others} }
		o.Verify = func(logs raft.LogStore, snapshots raft.SnapshotStore) error {
			_, requirements, err := replay(l.dir, logs, snapshots)
			return cmp.Or(err, checkRequirements(l.dir, requirements, others))
		}
		o.ID, o.Stream, o.Bootstrap, o.Timings = cluster.id, cluster.Port.RaftLayer(), cluster.Init, cluster.Timings
	}
	if l.node, err = replica.Open(o); err != nil {
		return nil, err
	}
	l.running.Go(l.wakeOnLeadership)
	if !l.single {
		return l, nil
	}
	if err := l.node.Lead(proposalTime); err != nil {
		return nil, errors.Join(err, l.close())
	}
	if l.fsm.head() != verified.Head() {
		return nil, errors.Join(fmt.Errorf("the ledger in %s does not replay to the state that its entries give", l.dir), l.close())
	}
	return l, nil
}

// wakeOnLeadership wakes the ledger's watchers whenever the leadership changes.
func (l *raftLedger) wakeOnLeadership() {
	for {
		select {
		case now := <-l.node.Leadership():
			if now.Leading {
				l.led.Store(time.Now().UnixNano())
			}
			l.fsm.mu.Lock()
			l.fsm.wake()
			l.fsm.mu.Unlock()
		case <-l.stop:
			return
		}
	}
}

// barrier waits until every earlier proposal is either applied here or lost for good. In a cluster, a leader whose
// barrier fails counts as deposed.
func (l *raftLedger) barrier() error {
	err := l.node.Barrier(l.timeout)
	if l.single && errors.Is(err, replica.ErrNotLeader) {
		return l.node.Lead(l.timeout)
	}
	if err != nil && !l.single {
		return fmt.Errorf("%w: %w", ErrDeposed, err)
	}
	return err
}

// ready makes sure that the head on which the next entry is built is current. It runs a barrier once in each term,
// and after a proposal whose outcome is unknown. An entry built on an older head would do no harm, since the ledger
// refuses it, but it would be left in raft's log.
func (l *raftLedger) ready() error {
	term, leading := l.leads()
	switch {
	case !leading:
		return fmt.Errorf("%w: nothing was proposed", ErrDeposed)
	case !l.uncertain && l.current == term:
		return nil
	}
	if err := l.barrier(); err != nil {
		return err
	}
	if now, leading := l.leads(); !leading || now != term && !l.single {
		return fmt.Errorf("%w: nothing was proposed", ErrDeposed)
	}
	l.uncertain, l.current = false, term
	return nil
}

// apply puts an entry into the log. A single replica stops leading for a moment when its log cannot be written; apply
// then lets it lead again and retries, to get the real error.
func (l *raftLedger) apply(raw []byte) (any, error) {
	response, err := l.node.Apply(raw, l.timeout)
	if l.single && errors.Is(err, replica.ErrNotLeader) {
		if err := l.node.Lead(l.timeout); err != nil {
			return nil, err
		}
		response, err = l.node.Apply(raw, l.timeout)
	}
	return response, err
}

// ErrDeposed says that another replica leads, or that none does.
var ErrDeposed = driver.ErrDeposed

// deposed wraps raft's "not the leader" error in ErrDeposed, in a cluster.
func (l *raftLedger) deposed(err error) error {
	if err != nil && !l.single && errors.Is(err, replica.ErrNotLeader) {
		return fmt.Errorf("%w: %w", ErrDeposed, err)
	}
	return err
}

// leads reports whether this replica leads, as far as it knows, and in which term.
func (l *raftLedger) leads() (term uint64, leading bool) {
	if l.single {
		return l.node.Term(), true
	}
	now := l.node.Leads()
	return now.Term, now.Leading
}

// deposedOr returns ErrDeposed if this replica no longer leads, and else err. In a cluster it also returns ErrDeposed
// for a proposal whose outcome is unknown, which the next barrier settles.
func (l *raftLedger) deposedOr(err error) error {
	if _, leading := l.leads(); leading && (l.single || !errors.Is(err, replica.ErrUnknown)) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrDeposed, err)
}

// propose proposes the entry that make builds on the ledger's head, and returns the state machine's answer.
// ErrDeposed means that the entry is certainly not in the ledger. After any other error the entry may or may not be
// in it, and the next proposal begins with a barrier.
func (l *raftLedger) propose(make func(prev ledger.Hash) ledger.Entry) (ledger.Answer, error) {
	l.proposing.Lock()
	defer l.proposing.Unlock()
	if err := l.ready(); err != nil {
		return ledger.Answer{}, err
	}
	raw, err := ledger.Encode(make(l.fsm.head()))
	if err != nil {
		return ledger.Answer{Err: err}, nil
	}
	response, err := l.apply(raw)
	if err != nil {
		l.uncertain = !errors.Is(err, replica.ErrNotLeader)
		return ledger.Answer{}, l.deposed(err)
	}
	answer, ok := response.(ledger.Answer)
	if !ok {
		return ledger.Answer{}, fmt.Errorf("the ledger in %s gave no answer", l.dir)
	}
	return answer, nil
}

// proposeJob is propose for the cluster's own entries, which follow no chain and
// may be repeated.
func (l *raftLedger) proposeJob(e jobs.Entry) (jobs.Answer, error) {
	raw, err := jobs.Encode(e)
	if err != nil {
		return jobs.Answer{}, err
	}
	response, err := l.apply(raw)
	if err != nil {
		return jobs.Answer{}, l.deposed(err)
	}
	answer, ok := response.(jobs.Answer)
	if !ok {
		return jobs.Answer{}, fmt.Errorf("the cluster's log in %s gave no answer", l.dir)
	}
	return answer, answer.Err
}

func (l *raftLedger) close() error {
	err := l.node.Shutdown()
	close(l.stop)
	l.running.Wait()
	return err
}
