package salvage

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/fleet"
)

// zeroes answers each step with a sum of nothing but the count.
type zeroes struct {
	fleet.Fleet
	events chan fleet.Event
}

func (z *zeroes) Events() <-chan fleet.Event                   { return z.events }
func (z *zeroes) Workers() []string                            { return []string{"w"} }
func (z *zeroes) Abort(uint64)                                 {}
func (z *zeroes) Release(context.Context, fleet.Release) error { return nil }
func (z *zeroes) Close() error                                 { return nil }

func (z *zeroes) Start(_ context.Context, generation uint64, a fleet.Assignment, shares map[string][]uint32) error {
	v := make([]int32, a.Dim+1)
	v[a.Dim] = int32(len(shares["w"]))
	z.events <- fleet.Sum{Generation: generation, Values: v}
	return nil
}

// total is a learner that adds up what it is given.
type total [3]int32

func (l *total) Apply(_ uint64, v []int32) error {
	for i := range v {
		l[i] += v[i]
	}
	return nil
}
func (l *total) Parameters() []byte            { b, _ := l.MarshalState(); return b }
func (l *total) MarshalState() ([]byte, error) { return binary.Append(nil, binary.LittleEndian, l[:]) }
func (l *total) UnmarshalState(b []byte) error {
	_, err := binary.Decode(b, binary.LittleEndian, l[:])
	return err
}

// options returns the options of a run on public images.
func options(dir string, run byte, every int, phases ...plan.Mechanism) coordinator.Options {
	return coordinator.Options{
		StateDir: dir, Arithmetic: "test", Fleet: coordinator.Only(&zeroes{events: make(chan fleet.Event, 10)}), CheckpointEvery: every,
		Run: coordinator.RunIdentity{ID: ledger.RunID{run}, Public: true, Unit: ledger.UnitImage, Spec: sha256.Sum256([]byte("spec")),
			Budget: ledger.Budget{EpsilonMicro: 30e6, DeltaNumerator: 1, DeltaExponent: 5}, Phases: phases,
			Tags: func([]byte) ([]tags.Tag, error) { return nil, nil }},
	}
}

// TestTheNewestCheckpointBoundsWhatFollowed: a run that goes on with a longer interval makes no
// more charges after a checkpoint than that one says, also in its next phase, where none of that
// is whole. Else a ledger restored from it counts too few.
func TestTheNewestCheckpointBoundsWhatFollowed(t *testing.T) {
	t.Parallel()
	m := plan.Mechanism{Phase: "b", QThreshold: 1 << 56, Dim: 3, Delta: 1000, SigmaInt: 1100, ClipNorm: 0.5, Steps: 40, Reserve: 5, Divisor: 4}
	first := m
	first.Phase, first.Steps = "a", 6
	for name, phases := range map[string][]plan.Mechanism{"in its phase": {m}, "in the next phase": {first, m}} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			type killed struct{}
			life := func(every int, phase string, until int) {
				c, err := coordinator.Open(t.Context(), options(dir, 1, every, phases...))
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				defer func() { // as by kill -9: no checkpoint at its end
					if v := recover(); v != nil && v != (killed{}) {
						panic(v)
					}
				}()
				var all []coordinator.Phase
				for _, m := range phases {
					all = append(all, coordinator.Phase{Mechanism: m, Learner: new(total), Examples: 10})
				}
				err = c.Run(t.Context(), all, func(p coordinator.Progress) {
					if p.Phase == phase && p.Step >= until {
						panic(killed{})
					}
				})
				t.Fatalf("the run was to be killed, and ended: %v", err)
			}
			charges := func(dir string) int {
				events, err := coordinator.ReadLedger(dir)
				if err != nil {
					t.Fatal(err)
				}
				v, err := ledger.Verify(events)
				if err != nil {
					t.Fatal(err)
				}
				return v.Runs[0].Phases[len(phases)-1].Charges
			}
			life(2, phases[0].Phase, 5)
			life(30, "b", 29)
			spent := charges(dir)
			if err := os.RemoveAll(filepath.Join(dir, "ledger")); err != nil {
				t.Fatal(err)
			}
			if len(phases) > 1 {
				damaged, _ := filepath.Glob(filepath.Join(coordinator.CheckpointFolder(dir, ledger.RunID{1}, "b"), "*"))
				for _, f := range damaged {
					if err := os.Truncate(f, 100); err != nil {
						t.Fatal(err)
					}
				}
			}
			l, err := List(dir)
			if err != nil {
				t.Fatal(err)
			}
			b, _, err := l.Export("", RunFiles{[]byte("{}"), []byte("name: x")})
			if err != nil {
				t.Fatal(err)
			}
			restored := filepath.Join(t.TempDir(), "restored")
			if _, err := Restore(b, restored, Lost{Newest: true}, "disk", acceptAll); err != nil {
				t.Fatal(err)
			}
			if got := charges(restored); got < spent {
				t.Errorf("%d charges were made, the restored ledger says %d", spent, got)
			}
		})
	}
}

// TestASiteIsRestoredWithTheRunsWhoseFilesAreGone: what is left when runs are over is enough to
// restore the ledger from, with all that they spent.
func TestASiteIsRestoredWithTheRunsWhoseFilesAreGone(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	a := plan.Mechanism{Phase: "a", QThreshold: 1 << 56, Dim: 3, Delta: 1000, SigmaInt: 1100, ClipNorm: 0.5, Steps: 3, Reserve: 5, Divisor: 4}
	b := a
	b.Phase = "b"
	for run := byte(1); run <= 3; run++ {
		c, err := coordinator.Open(t.Context(), options(dir, run, 2, a, b))
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Run(t.Context(), []coordinator.Phase{{Mechanism: a, Learner: new(total), Examples: 10}, {Mechanism: b, Learner: new(total), Examples: 10}}, nil); err != nil {
			t.Fatal(err)
		}
		c.ResultsKept()
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.RemoveAll(filepath.Join(dir, "ledger")); err != nil {
		t.Fatal(err)
	}
	l, err := List(dir)
	if err != nil {
		t.Fatal(err)
	}
	bundle, notes, err := l.Export("", RunFiles{[]byte("{}"), []byte("name: x")}) // of the only run that has any
	if err != nil || notes != nil {
		t.Fatal(notes, err)
	}
	restored := filepath.Join(t.TempDir(), "restored")
	if _, err := Restore(bundle, restored, Lost{Newest: true}, "disk", acceptAll); err != nil {
		t.Fatal(err)
	}
	events, err := coordinator.ReadLedger(restored)
	if err != nil {
		t.Fatal(err)
	}
	v, err := ledger.Verify(events)
	if err != nil || len(v.Runs) != 3 {
		t.Fatalf("%d runs, %v", len(v.Runs), err)
	}
	for _, r := range v.Runs {
		for _, p := range r.Phases {
			if p.Charges < 3 {
				t.Errorf("run %s: the restored ledger has %d charges of phase %s, 3 were made", r.Admit.Run, p.Charges, p.Mechanism.Phase)
			}
		}
	}
}
