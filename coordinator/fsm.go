package coordinator

import (
	"errors"
	"io"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// fsm is raft's state machine: the ledger and the cluster's jobs. Apply's result reaches only the future of the
// process that proposed the entry. A charge that is replayed from the log therefore pays for no second noise:
// nobody receives its answer, and it has no live receipt, since this process has not claimed it
// (ledger.Machine.Claim).
type fsm struct {
	mu      sync.Mutex
	machine ledger.Machine
	jobs    jobs.Machine
	changed chan struct{}   // closed and replaced at every change
	others  *peer.RaftLayer // the other replicas; nil outside a cluster
}

func newFSM() *fsm { return &fsm{changed: make(chan struct{})} }

func (f *fsm) Apply(l *raft.Log) any {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer f.wake()
	if jobs.IsEntry(l.Data) {
		return f.jobs.Apply(l.Data)
	}
	return f.machine.Apply(l.Data)
}

// wake wakes every caller of watch. The caller holds mu.
func (f *fsm) wake() {
	close(f.changed)
	f.changed = make(chan struct{})
}

// watch returns a channel that is closed at the next change of the ledger or of
// who leads.
func (f *fsm) watch() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.changed
}

func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return snapshot{f.machine.Events(), f.jobs.Snapshot()}, nil
}

func (f *fsm) Restore(r io.ReadCloser) error {
	defer r.Close()
	machine, cluster, err := readSnapshot(r)
	if err != nil {
		return err
	}
	if f.others != nil {
		f.others.Require(cluster.View().LogVersion())
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	defer f.wake()
	f.machine, f.jobs = *machine, *cluster
	return nil
}

func (f *fsm) claim(id ledger.ChargeID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.machine.Claim(id)
}

func (f *fsm) head() ledger.Hash {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.machine.Head()
}

func (f *fsm) view() ledger.View {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.machine.View()
}

func (f *fsm) run(id ledger.RunID) (ledger.RunView, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.machine.Run(id)
}

func (f *fsm) events() [][]byte {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.machine.Events()
}

func (f *fsm) jobsView() jobs.View {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.jobs.View()
}

// snapshot is both machines' state; Persist does the I/O.
type snapshot struct {
	events [][]byte // immutable
	jobs   []byte
}

// Sections of a snapshot.
const (
	ledgerSection = "ledger"
	jobsSection   = "jobs"
)

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	b, err := checkpoint.Encode([]checkpoint.Section{{Name: ledgerSection, Data: ledger.Export(s.events)}, {Name: jobsSection, Data: s.jobs}})
	if err == nil {
		_, err = sink.Write(b)
	}
	if err != nil {
		sink.Cancel()
		return err
	}
	return sink.Close()
}

func (s snapshot) Release() {}

func readSnapshot(r io.Reader) (*ledger.Machine, *jobs.Machine, error) {
	b, err := io.ReadAll(r)
	if err != nil {
		return nil, nil, err
	}
	sections, err := checkpoint.Decode(b)
	if err != nil {
		return nil, nil, err
	}
	events, err1 := checkpoint.Find(sections, ledgerSection)
	state, err2 := checkpoint.Find(sections, jobsSection)
	if err := errors.Join(err1, err2); err != nil {
		return nil, nil, err
	}
	var machine ledger.Machine
	var cluster jobs.Machine
	return &machine, &cluster, errors.Join(machine.Restore(events), cluster.Restore(state))
}
