package coordinator

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/core"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/fleet"
)

// barrierLog counts the barriers in the log. before, if set, is called when one is
// about to be written.
type barrierLog struct {
	raft.LogStore
	count  *atomic.Int64
	before *func()
}

func (l barrierLog) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

func (l barrierLog) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		if e.Type == raft.LogBarrier {
			l.count.Add(1)
			if *l.before != nil {
				(*l.before)()
			}
		}
	}
	return l.LogStore.StoreLogs(entries)
}

var errEnough = errors.New("the test has seen enough")

// A replica that begins to lead puts a barrier into the log, and looks at what it
// has only then: before that it may not have applied what its predecessors
// committed. Here the run's key appears together with the barrier, as when it
// came with an entry that was not applied.
func TestALeaderBeginsWithABarrier(t *testing.T) {
	t.Parallel()
	x := newTrial(t, nil, 4, 3)
	stopAfter(x, "after commit", 1)
	var barriers atomic.Int64
	var before func()
	store, err := openStore(x.dir, nil, func(s logStore) logStore { return barrierLog{s, &barriers, &before} })
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	x.change = func(o *Options) {
		o.Store = store
		o.Fleet = func(uint64) (fleet.Fleet, error) { return nil, errEnough }
	}
	earlier := barriers.Load()
	c, err := x.open()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if barriers.Load() == earlier {
		t.Error("a run is entered without a barrier")
	}
	s, err := newPrivatePhase(c, Phase{Mechanism: x.id.Phases[1], Learner: newToy(), Examples: examples}, 1, func(Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	key, hidden := keyPath(x.dir, x.id.ID), filepath.Join(x.dir, "hidden")
	if err := os.Rename(key, hidden); err != nil {
		t.Fatal(err)
	}
	before = func() { os.Rename(hidden, key) }
	c.secrets = nil
	earlier = barriers.Load()
	term, _ := c.ledger.leads()
	if _, err := s.lead(context.Background(), term); !errors.Is(err, errEnough) {
		t.Errorf("it did not come to ask for its workers: %v", err)
	}
	if barriers.Load() == earlier {
		t.Error("it leads without a barrier")
	}
}

// Whoever makes a private file does so after a barrier in the log, or it would
// make another one in the place of what was agreed on and is not applied here yet.
func TestAPrivateFileIsMadeAfterABarrier(t *testing.T) {
	t.Parallel()
	dir := memoryDir(t)
	var barriers atomic.Int64
	var before func()
	s, err := openStore(dir, nil, func(l logStore) logStore { return barrierLog{l, &barriers, &before} })
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	earlier := barriers.Load()
	_, err = s.Agree(context.Background(), "a.key", func() ([]byte, error) {
		if barriers.Load() == earlier {
			t.Error("the file is made without a barrier")
		}
		return nil, errEnough
	})
	if !errors.Is(err, errEnough) {
		t.Error(err)
	}
}

// A Plan has one sample: for a run with an open Plan no secret is made, also where
// the cluster has forgotten the one that it was planned with, as it forgets old
// jobs.
func TestAPlannedStepGetsNoOtherSecret(t *testing.T) {
	t.Parallel()
	for point, want := range map[string]string{"after admit": errNobodyElse.Error(), "after plan": "secret that its sample comes from is forgotten"} {
		x := newTrial(t, nil, 4, 3)
		stopAfter(x, point, 1)
		c, err := x.open()
		if err != nil {
			t.Fatal(err)
		}
		if err := c.agreeOnSecrets(context.Background()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", point, err)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}
}

// What may follow a checkpoint is counted from one that a majority has, which is when the
// log names it. A leader that could not bring its newest one to the others, and begins again
// from it, makes another before it goes on.
func TestACheckpointOnOneDiskCountsForNone(t *testing.T) {
	t.Parallel()
	x := newTrial(t, nil, 4, 3)
	stopAfter(x, "checkpoint durable", 2)
	c, err := x.open()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, alone := range []bool{true, false} {
		s, err := newPrivatePhase(c, Phase{Mechanism: x.id.Phases[0], Learner: newToy(), Examples: examples}, 0, func(Progress) {})
		if err != nil {
			t.Fatal(err)
		}
		c.ledger.single = alone
		mark, err := s.rebuild(context.Background(), true)
		c.ledger.single = true
		if err != nil || (mark == core.NoCheckpoint) == alone {
			t.Errorf("the only replica %v: %+v, %v", alone, mark, err)
		}
	}
}

// heldElsewhere are Replicas of which another one has a file.
type heldElsewhere struct {
	*alone
	ref       checkpoint.Ref
	published []published
	err       error // of Publish
}

type published struct {
	term        uint64
	path, label string
	want        string
}

func (h *heldElsewhere) Find(context.Context, uint64, string, string) (checkpoint.Ref, bool, error) {
	return h.ref, true, nil
}

func (h *heldElsewhere) Publish(ctx context.Context, term uint64, path, label string, sections []checkpoint.Section, want func() []byte) (checkpoint.Ref, error) {
	h.published = append(h.published, published{term, path, label, string(want())})
	if h.err != nil {
		return checkpoint.Ref{}, h.err
	}
	return h.alone.Publish(ctx, term, path, label, sections, want)
}

// A noised sum that a new leader finds may be on one replica, which may die next:
// it is durable on a majority before its Commit is proposed.
func TestAFoundSumGoesToAMajority(t *testing.T) {
	t.Parallel()
	x := newTrial(t, nil, 4, 3)
	c, err := x.open()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, lost := range []error{nil, ErrDeposed} {
		learner := newToy()
		s, err := newPrivatePhase(c, Phase{Mechanism: x.id.Phases[1], Learner: learner, Examples: examples}, 1, func(Progress) {})
		if err != nil {
			t.Fatal(err)
		}
		s.State, _ = s.hasher.state(learner)
		s.term, s.Tenure = 5, context.Background()
		open := ledger.OpenPlan{ID: ledger.PlanID{1}, Plan: ledger.Plan{State: s.State}, Charged: true, Charge: ledger.ChargeID{2}}
		ref, err := s.files.sums.Put(open.Charge.String(), []checkpoint.Section{
			{Name: planSection, Data: open.ID[:]}, {Name: chargeSection, Data: open.Charge[:]},
			{Name: fromSection, Data: append(make([]byte, 8), s.State[:]...)}, {Name: noisedSection, Data: make([]byte, 4*dim)},
		})
		if err != nil {
			t.Fatal(err)
		}
		others := &heldElsewhere{alone: newAlone(t.TempDir()), ref: ref, err: lost}
		s.files.replicas = others
		events, err := s.findNoised(core.FindNoised{Plan: open})
		if want := (published{5, s.files.sumsPath, open.Charge.String(), string(s.State[:])}); len(others.published) != 1 || others.published[0] != want {
			t.Errorf("published are %+v, not %+v", others.published, want)
		}
		if lost != nil {
			if !errors.Is(err, lost) || events != nil {
				t.Errorf("without a majority: %v, %v", events, err)
			}
		} else if durable, ok := events[0].(core.Durable); err != nil || !ok || durable != (core.Durable{Charge: open.Charge, Blob: ref.Hash, NewState: s.State}) {
			t.Errorf("with a majority: %v, %v", events, err)
		}
	}
}
