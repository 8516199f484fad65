package coordinator

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
)

const (
	publicSteps = 8
	publicParts = 7
)

var publicJob = jobs.ID{9, 8, 7}

// newPublicCluster is a cluster at work on a pre-training.
func newPublicCluster(t *testing.T, names ...string) *testCluster {
	t.Helper()
	authority, err := certs.NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	c := &testCluster{t: t, authority: authority}
	for i, name := range names {
		c.add(name, i == 0)
	}
	for _, e := range []jobs.Entry{
		jobs.Submit{Job: publicJob, Name: "base", Kind: jobs.Pretrain, Public: true, Config: "toy", By: "op", Time: time.Now().Unix()},
		jobs.Begin{Job: publicJob},
	} {
		c.onLeader(func(l *testReplica) error {
			_, err := l.store.ProposeJob(e)
			return err
		})
	}
	return c
}

// publicTrial is one coordinator's part of a pre-training.
type publicTrial struct {
	learner *fragile
	fleets  []*breakable
	steps   []int // as they were told
}

// fragile is a learner that one moment can break.
type fragile struct {
	toy
	arrow func(string) error
}

func (f *fragile) Apply(step uint64, sum []int32) error {
	if err := f.arrow("before a sum is taken in"); err != nil {
		return err
	}
	return f.toy.Apply(step, sum)
}

// breakable is a fleet that one moment can break.
type breakable struct {
	*fakeFleet
	arrow func(string) error
}

func (f *breakable) Release(ctx context.Context, r fleet.Release) error {
	if err := f.arrow("before release"); err != nil {
		return err
	}
	return f.fakeFleet.Release(ctx, r)
}

func publicOptions(store *Store, learner Learner, f func(uint64) (fleet.Fleet, error)) PublicOptions {
	return PublicOptions{Store: store, Job: publicJob, Phase: "pretrain", Steps: publicSteps, Dim: dim, Parts: publicParts,
		Learner: learner, Fleet: f, Tags: tagsOf("x", "y"), CheckpointEvery: 3}
}

// train lets a replica carry the pre-training out, in two parts as between two
// pictures.
func (c *testCluster) train(r *testReplica, arrow func(string) error) *publicTrial {
	return c.trainFrom(r, newToy(), arrow)
}

func (c *testCluster) trainFrom(r *testReplica, learner *toy, arrow func(string) error) *publicTrial {
	x := &publicTrial{learner: &fragile{*learner, arrow}}
	o := publicOptions(r.store, x.learner, func(uint64) (fleet.Fleet, error) {
		f := &breakable{newFleet("a", "b", "c"), arrow}
		f.disturb = func(f *fakeFleet, n int, gen uint64, _ map[string][]uint32) bool {
			switch n {
			case 2: // one dies in the middle of a step
				f.lose("b")
				return true
			case 3:
				f.events <- fleet.Failed{Worker: "a", Generation: gen, Reason: "it cannot"}
				return true
			}
			return false
		}
		x.fleets = append(x.fleets, f)
		return f, nil
	})
	o.Logger = slog.New(slog.NewTextHandler(testLog{c.t}, nil)).With("replica", r.name)
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel, r.ended = cancel, make(chan struct{})
	go func() {
		defer close(r.ended)
		known := func() bool { j, _ := r.store.Jobs().Job(publicJob); return j.Begun }
		if r.err = r.until(ctx, known); r.err != nil {
			return
		}
		var p *Public
		if p, r.err = OpenPublic(o); r.err != nil {
			return
		}
		for _, until := range []int{publicSteps / 2, publicSteps} {
			if r.err = p.Train(ctx, until, func(p Progress) { x.steps = append(x.steps, p.Step) }); r.err != nil {
				return
			}
		}
	}()
	return x
}

// publicState is what the steps lead to, by hand.
func publicState() string {
	l := newToy()
	for step := range uint64(publicSteps) {
		sum := make([]int32, dim)
		for id := range uint32(publicParts) {
			for i, v := range contribution(fleet.Assignment{}, l.Parameters(), id) {
				sum[i] += v
			}
		}
		_ = l.Apply(step, sum)
	}
	return l.text()
}

func (l *toy) text() string {
	b, _ := l.MarshalState()
	return fmt.Sprintf("%x", b)
}

// until waits for what the log brings to a replica.
func (r *testReplica) until(ctx context.Context, so func() bool) error {
	for {
		changed := r.store.Watch()
		if so() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// end waits for a replica's end.
func (r *testReplica) end() error {
	select {
	case <-r.ended:
		return r.err
	case <-time.After(clusterPatience):
		return fmt.Errorf("replica %s does not come to the end", r.name)
	}
}

// A pre-training ends in the state to which its steps lead, on every replica:
// whatever moment the leader dies at, workers die at and cannot compute at, and on
// a replica that comes too late for every step. The ledger stays empty.
func TestPublicPhaseSurvivesItsLeader(t *testing.T) {
	t.Parallel()
	for _, point := range []string{"before a sum is taken in", "before release", ""} {
		t.Run(point, func(t *testing.T) {
			c := newPublicCluster(t, "c1", "c2", "c3")
			late := c.replicas[2]
			died := make(chan *testReplica, 1)
			var once sync.Once
			trials := map[*testReplica]*publicTrial{}
			for _, r := range c.replicas {
				if r == late && point == "" {
					continue
				}
				passed := 0
				trials[r] = c.train(r, func(name string) error {
					if _, leads := r.store.Leads(); !leads || name != point {
						return nil
					}
					if passed++; passed < 3 {
						return nil
					}
					var err error
					once.Do(func() { died <- r; err = errTestCrash })
					return err
				})
			}
			if point != "" {
				select {
				case r := <-died:
					if err := r.end(); !errors.Is(err, errTestCrash) {
						t.Fatalf("it ended by %v", err)
					}
					r.kill()
				case <-time.After(clusterPatience):
					t.Fatal("no leader came to this moment")
				}
			}
			want := publicState()
			check := func(r *testReplica) {
				if err := r.end(); err != nil {
					t.Fatalf("replica %s: %v", r.name, err)
				}
				r.cancel()
				r.cancel = nil
				if trials[r].learner.text() != want {
					t.Errorf("replica %s ends in another state", r.name)
				}
				if steps := trials[r].steps; !slices.IsSorted(steps) || steps[len(steps)-1] != publicSteps {
					t.Errorf("replica %s told of the steps %v", r.name, steps)
				}
				if runs := r.store.View().Runs; len(runs) != 0 {
					t.Errorf("the ledger of replica %s holds %d runs", r.name, len(runs))
				}
			}
			for _, r := range c.replicas {
				if !r.killed && trials[r] != nil {
					check(r)
				}
			}
			if point == "" {
				trials[late] = c.train(late, func(string) error { return nil })
				check(late)
			}
			if point == "" { // a leader that has taken the last step itself saves it
				ctx, cancel := context.WithTimeout(t.Context(), clusterPatience)
				defer cancel()
				if err := late.until(ctx, func() bool {
					job, _ := late.store.Jobs().Job(publicJob)
					named := job.Named("pretrain")
					return len(named) == 2 && named[0].Charges == 0 && named[1].Commits == publicSteps
				}); err != nil {
					t.Errorf("the last step's checkpoint is not named: %v", err)
				}
			}
		})
	}
}

// A replica that comes to another state than the others is no majority's, takes the
// next checkpoint, and ends where the others do.
func TestAPublicPhaseHasOneState(t *testing.T) {
	t.Parallel()
	for range 5 { // an election on a busy machine may let the one astray lead
		if followsAstray(t) {
			return
		}
	}
	t.Fatal("the third replica led every time")
}

// followsAstray reports whether the third replica, which begins from another state,
// never led. Then it holds all of them to one state.
func followsAstray(t *testing.T) bool {
	t.Helper()
	c := newPublicCluster(t, "c1", "c2", "c3")
	c.move(func(now *testReplica) bool { return now == c.replicas[0] })
	astray := newToy()
	astray.weights[1]++
	nothing := func(string) error { return nil }
	strays := c.trainFrom(c.replicas[2], astray, nothing)
	trials := []*publicTrial{c.train(c.replicas[0], nothing), c.train(c.replicas[1], nothing), strays}
	for _, r := range c.replicas {
		if err := r.end(); err != nil {
			t.Fatalf("replica %s: %v", r.name, err)
		}
		r.cancel()
		r.cancel = nil
	}
	if len(strays.fleets) > 0 {
		return false
	}
	for i, r := range c.replicas {
		if trials[i].learner.text() != publicState() {
			t.Errorf("replica %s ends in another state", r.name)
		}
	}
	return true
}

// Stopped and begun again by new processes, it goes on from where it was.
func TestPublicPhaseStopsAndGoesOn(t *testing.T) {
	t.Parallel()
	c := newPublicCluster(t, "c1")
	r := c.replicas[0]
	reached := make(chan struct{})
	var once sync.Once
	passed := 0
	c.train(r, func(name string) error {
		if name == "before release" {
			if passed++; passed == 4 {
				once.Do(func() { close(reached) })
			}
		}
		return nil
	})
	<-reached
	r.cancel()
	if err := r.end(); err != nil && !errors.Is(err, ErrStopped) {
		t.Fatal(err)
	}
	r.kill()
	r.open(false, "127.0.0.1:0")
	x := c.train(r, func(string) error { return nil })
	if err := r.end(); err != nil {
		t.Fatal(err)
	}
	if x.learner.text() != publicState() {
		t.Error("it ends in another state")
	}
	if len(x.steps) > 0 && x.steps[0] == 0 {
		t.Errorf("it began anew: %v", x.steps)
	}
}

// TestPublicLeadersThatLackFilesWait: as those of private phases do, they hand the
// lead over and wait for the one that holds the checkpoints.
func TestPublicLeadersThatLackFilesWait(t *testing.T) {
	t.Parallel()
	c := newPublicCluster(t, "c1", "c2", "c3")
	slow := func(name string) error {
		if name == "before release" {
			time.Sleep(20 * time.Millisecond)
		}
		return nil
	}
	for _, r := range c.replicas {
		c.train(r, slow)
	}
	holder, lost := c.replicas[2], c.replicas[:2]
	ctx, cancel := context.WithTimeout(t.Context(), clusterPatience)
	defer cancel()
	// Nobody needs the checkpoint of step 0: it is the learner's initial state.
	trained := func() bool {
		j, _ := holder.store.Jobs().Job(publicJob)
		return slices.ContainsFunc(j.Named("pretrain"), func(c jobs.Checkpoint) bool { return c.Commits > 0 })
	}
	if err := holder.until(ctx, trained); err != nil {
		t.Fatal(err)
	}
	for _, r := range c.replicas {
		r.kill()
	}
	for _, r := range lost {
		moveFiles(t, filepath.Join(r.dir, "jobs"), filepath.Join(holder.dir, "jobs"))
		r.open(false, r.port.Addr())
		c.train(r, slow)
	}
	c.allLead(lost)
	holder.open(false, holder.port.Addr())
	trial := c.train(holder, slow)
	for _, r := range c.replicas {
		if err := r.end(); err != nil {
			t.Errorf("%s: %v", r.name, err)
		}
	}
	if trial.learner.text() != publicState() {
		t.Error("it ends in another state")
	}
}

// moveFiles leaves nothing in from.
func moveFiles(t *testing.T, from, to string) {
	t.Helper()
	err := filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.MkdirAll(filepath.Join(to, rel), 0o700)
		}
		return os.Rename(path, filepath.Join(to, rel))
	})
	if err = errors.Join(err, os.RemoveAll(from)); err != nil {
		t.Fatal(err)
	}
}

// Nothing is trained without noise but a job whose images the log declares public,
// and none of whose images belong to a private domain.
func TestPublicPhasesRefusePrivateImages(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil, 2, "c1")
	r := c.replicas[0]
	o := publicOptions(r.store, newToy(), func(uint64) (fleet.Fleet, error) { return newFleet("a"), nil })
	for _, id := range []jobs.ID{{1, 2, 3}, {7}} { // a run, and no job
		o.Job = id
		if _, err := OpenPublic(o); err == nil || !strings.Contains(err.Error(), "no pre-training on images declared public") {
			t.Errorf("job %s: %v", id, err)
		}
	}
	for _, e := range []jobs.Entry{
		jobs.Finish{Job: jobs.ID{1, 2, 3}, Outcome: jobs.Complete, Text: "over"},
		jobs.Submit{Job: publicJob, Name: "base", Kind: jobs.Pretrain, Public: true, Config: "toy", By: "op", Time: time.Now().Unix()},
		jobs.Begin{Job: publicJob},
	} {
		if _, err := r.store.ProposeJob(e); err != nil {
			t.Fatal(err)
		}
	}
	err := r.store.Propose(func(prev ledger.Hash) ledger.Entry {
		d := domain.Register("pictures", ledger.Budget{EpsilonMicro: 20e6, DeltaNumerator: 1, DeltaExponent: 5}, ledger.UnitImage, ledger.AddRemove)
		d.Prev = prev
		return d
	})
	if err != nil {
		t.Fatal(err)
	}
	for n, images := range [][]string{{"w", "y"}, {"w"}} { // of which the pre-training sees y
		x := private(t, r.dir, byte(n+1), "pictures", images...)
		x.change = func(o *Options) { o.Store = r.store }
		x.admitted("a private run")
	}
	fleets := 0
	o.Job, o.Fleet = publicJob, func(uint64) (fleet.Fleet, error) { fleets++; return newFleet("a"), nil }
	p, err := OpenPublic(o)
	if err != nil {
		t.Fatal(err)
	}
	if err = p.Train(t.Context(), publicSteps, func(Progress) {}); err == nil || !strings.Contains(err.Error(), `belong to the private data domain "pictures"`) || fleets > 0 {
		t.Errorf("images of a private domain: %v, and %d fleets", err, fleets)
	}
	o.Tags = tagsOf("v")
	if p, err = OpenPublic(o); err != nil {
		t.Fatal(err)
	}
	if err = p.Train(t.Context(), publicSteps, func(Progress) {}); err != nil {
		t.Errorf("other images: %v", err)
	}
}
