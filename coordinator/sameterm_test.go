package coordinator

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// loadingFleet announces its workers once, as every fleet does. They are at the state
// after two steps for as long as somebody waits for it, and ready again with the next.
type loadingFleet struct {
	*fakeFleet
	once    sync.Once
	loading atomic.Bool
}

func (f *loadingFleet) Release(ctx context.Context, r fleet.Release) error {
	if r.Phase == "finetune" && r.Step == 2 {
		f.once.Do(func() {
			f.loading.Store(true)
			<-ctx.Done()
		})
	}
	if err := f.fakeFleet.Release(ctx, r); err != nil {
		return err
	}
	f.loading.Store(false)
	return nil
}

func (f *loadingFleet) Workers() []string {
	if f.loading.Load() {
		return nil
	}
	return f.fakeFleet.Workers()
}

// noMajorityOnce has no majority for the checkpoint after two charges, once.
type noMajorityOnce struct {
	Replicas
	once sync.Once
}

func (l *noMajorityOnce) Publish(ctx context.Context, term uint64, path, label string, sections []checkpoint.Section, want func() []byte) (ref checkpoint.Ref, err error) {
	if strings.HasSuffix(path, "finetune/checkpoints") && label == checkpointLabel(2) {
		l.once.Do(func() { err = ErrDeposed })
	}
	if err != nil {
		return ref, err
	}
	return l.Replicas.Publish(ctx, term, path, label, sections, want)
}

// A leader that had no majority for a moment begins again in its term while its workers
// still load what it released, and keeps them.
func TestALeaderKeepsTheWorkersThatStillLoad(t *testing.T) {
	t.Parallel()
	c := newCluster(t, seed(6), 4, "c1")
	r := c.replicas[0]
	r.store.replicas = &noMajorityOnce{Replicas: r.store.replicas}
	crew := &loadingFleet{fakeFleet: newFleet("a", "b")}
	x := newTrial(t, seed(6), 4, 10)
	x.dir = r.dir
	x.change = func(o *Options) { o.Store, o.Fleet = r.store, Only(crew) }
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	x.watch = func(p Progress) {
		if p.Idle {
			t.Errorf("at step %d of %s: %s", p.Step, p.Phase, p.Note)
			cancel()
		}
	}
	if err := x.process(ctx); err != nil {
		t.Fatal(err)
	}
	if x.state() != aloneState(t, seed(6), 4) {
		t.Error("the run ends in another state")
	}
}

// hangingLog hangs once, when it is to write an entry that hangs chooses.
type hangingLog struct {
	raft.LogStore
	hangs func(entry []byte) bool
	hung  *atomic.Bool
}

func (l hangingLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

func (l hangingLog) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		if e.Type == raft.LogCommand && l.hangs(e.Data) && l.hung.CompareAndSwap(false, true) {
			time.Sleep(3 * hangingPatience)
		}
	}
	return l.LogStore.StoreLogs(entries)
}

const hangingPatience = 200 * time.Millisecond

// A disk that hangs for longer than a cluster waits for an entry costs time and not the
// job, whatever it was to write.
func TestADiskThatHangsEndsNoJob(t *testing.T) {
	t.Parallel()
	want := aloneState(t, seed(6), 4)
	for name, hangs := range map[string]func([]byte) bool{
		"a checkpoint is named": func(b []byte) bool {
			_, e, _ := jobs.Decode(b)
			c, ok := e.(jobs.NameCheckpoint)
			return ok && c.Checkpoint.Phase == "finetune" && c.Checkpoint.Charges == 2
		},
		"the run is admitted": func(b []byte) bool {
			e, _ := ledger.Decode(b)
			_, ok := e.(ledger.Admit)
			return ok
		},
	} {
		t.Run(name, func(t *testing.T) {
			x := newTrial(t, seed(6), 4, 10)
			var hung atomic.Bool
			store, err := openStore(x.dir, nil, func(s logStore) logStore { return hangingLog{s, hangs, &hung} })
			if err != nil {
				t.Fatal(err)
			}
			defer store.Close()
			store.ledger.single, store.ledger.timeout = false, hangingPatience // a cluster's first replica
			job := jobs.ID(x.id.ID)
			for _, e := range []jobs.Entry{
				jobs.Submit{Job: job, Name: "toy", Kind: jobs.Run, Config: "toy", By: "op", Time: time.Now().Unix()},
				jobs.Begin{Job: job, Run: job},
			} {
				if _, err := store.ProposeJob(e); err != nil {
					t.Fatal(err)
				}
			}
			x.change = func(o *Options) { o.Store = store }
			if err := x.process(t.Context()); err != nil {
				t.Fatal(err)
			}
			if !hung.Load() || x.state() != want {
				t.Errorf("the disk hung: %v; the run ends in another state: %v", hung.Load(), x.state() != want)
			}
		})
	}
}
