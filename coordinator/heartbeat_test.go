package coordinator

import (
	"context"
	"testing"
	"time"

	"github.com/dploda/dploda/coordinator/internal/driver"
	"github.com/dploda/dploda/internal/fleet"
)

// stuck is a learner that hangs in its second sum.
type stuck struct {
	*toy
	inside, leave chan struct{}
}

func (l stuck) Apply(step uint64, noised []int32) error {
	if step == 1 {
		close(l.inside)
		<-l.leave
	}
	return l.toy.Apply(step, noised)
}

// checkTurns lets a phase wait for its first sum, which turns, and hang in its second, which
// does not.
func checkTurns(t *testing.T, store *Store, f *fakeFleet, begin func(Learner) error) {
	t.Helper()
	waiting := make(chan uint64, 1)
	f.disturb = func(_ *fakeFleet, n int, gen uint64, _ map[string][]uint32) bool {
		if n == 1 { // nothing comes of it until the test says so
			waiting <- gen
		}
		return n == 1
	}
	l := stuck{newToy(), make(chan struct{}), make(chan struct{})}
	ended := make(chan error, 1)
	go func() { ended <- begin(l) }()
	generation := <-waiting
	var first time.Time
	for late := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		at, running := store.SessionTurned()
		if running && first.IsZero() {
			first = at
		}
		if running && at.Sub(first) > driver.BeatEvery { // twice by the clock: nothing else happens
			break
		}
		if time.Now().After(late) {
			t.Fatal("a phase that waits does not turn")
		}
	}
	f.events <- fleet.Failed{Worker: "a", Generation: generation, Reason: "nothing came"}
	<-l.inside
	at, _ := store.SessionTurned()
	time.Sleep(driver.BeatEvery + driver.BeatEvery/2)
	if again, running := store.SessionTurned(); again != at || !running {
		t.Error("a phase that hangs turns")
	}
	close(l.leave)
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	if _, running := store.SessionTurned(); running {
		t.Error("a phase that has ended runs")
	}
}

func TestAPrivatePhaseThatHangsDoesNotTurn(t *testing.T) {
	t.Parallel()
	x := newTrial(t, nil, 3, 3)
	c, err := x.open()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	checkTurns(t, c.store, x.fleet, func(l Learner) error {
		return c.Run(context.Background(), []Phase{
			{Mechanism: x.id.Phases[0], Learner: newToy(), Examples: examples}, {Mechanism: x.id.Phases[1], Learner: l, Examples: examples},
		}, func(Progress) {})
	})
}

func TestAPretrainingThatHangsDoesNotTurn(t *testing.T) {
	t.Parallel()
	r := newPublicCluster(t, "c1").replicas[0]
	f := newFleet("a", "b")
	checkTurns(t, r.store, f, func(l Learner) error {
		p, err := OpenPublic(publicOptions(r.store, l, Only(f)))
		if err != nil {
			return err
		}
		return p.Train(context.Background(), publicSteps, func(Progress) {})
	})
}
