package chaos

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/model/pretrained"
)

const (
	lookEvery = 300 * time.Millisecond
	askTime   = 5 * time.Second
	// joinTime is how long a replica may take to catch up when nothing disturbs it.
	joinTime = 90 * time.Second
	// standstill is how long a job may be without any progress: longer than any
	// fault and what follows from it.
	standstill = 4 * time.Minute
)

// Run does all of it. The report is there also with an error.
func Run(ctx context.Context, o Options) (*Report, error) {
	if o.Sites != 0 {
		return runSites(ctx, o)
	}
	spec, err := config.ParseRun("the job", []byte(o.Config), os.LookupEnv)
	if err != nil {
		return nil, err
	}
	if spec.NeedsTuning() {
		if spec, err = draft.Tune(spec, spec.Base); err != nil {
			return nil, err
		}
		o.Config = string(spec.Resolved())
	}
	if !spec.Data.Public {
		return nil, errors.New("the job's data must be public: chaos compares runs whose noise is known")
	}
	if o.Coordinators < 1 || o.Workers < 1 {
		return nil, errors.New("chaos needs a coordinator and a worker")
	}
	if err := o.checkFaults(); err != nil {
		return nil, err
	}
	if err := o.makeOut(); err != nil {
		return nil, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	base, err := pretrained.Open(spec.Base, "")
	if err != nil {
		return nil, err
	}
	if err := placeImages(spec, o.Out); err != nil {
		return nil, err
	}
	resolved, images := spec.Resolved(), spec.Data.Folder
	spec.Data.Folder = filepath.Base(images) // see mountPoint
	if base != nil {
		spec.Base = base.Hash().Name()
	}
	c := &cluster{base: base, config: string(spec.Resolved()), images: images, due: slices.Clone(o.Faults), o: o, fail: fail, times: map[string][]float64{}, begun: time.Now()}
	c.makers.list = c.connections
	c.report = Report{Seed: o.Seed, Coordinators: o.Coordinators, Workers: o.Workers, Faults: map[string]int{}, Times: map[string]Times{}}
	c.tap = &tap{states: map[step]map[[32]byte]bool{}, done: func(kind string, s float64) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.times[kind] = append(c.times[kind], s)
	}}
	return c.conclude(ctx, c.run(ctx, resolved))
}

// makeOut also makes the paths absolute, since nodes work in folders of their own.
func (o *Options) makeOut() (err error) {
	if filepath.Base(o.Program) != o.Program {
		if o.Program, err = filepath.Abs(o.Program); err != nil {
			return err
		}
	}
	if o.Out, err = filepath.Abs(o.Out); err != nil {
		return err
	}
	return os.Mkdir(o.Out, 0o700)
}

// conclude completes the report, given how the jobs have ended.
func (c *cluster) conclude(ctx context.Context, err error) (*Report, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for kind, list := range c.times {
		c.report.Times[kind] = times(list)
	}
	c.report.Seconds = time.Since(c.begun).Seconds()
	if c.report.Violation == "" && err != nil && ctx.Err() == nil {
		c.report.Violation = err.Error()
	}
	if c.report.Violation != "" {
		return &c.report, fmt.Errorf("seed %d: %s; states and logs are in %s", c.o.Seed, c.report.Violation, c.o.Out)
	}
	if errors.Is(err, context.Canceled) {
		err = nil // somebody has had enough
	}
	return &c.report, err
}

func (c *cluster) reference() string { return filepath.Join(c.o.Out, "undisturbed") }

// undisturbed makes the files with which others are compared.
func (c *cluster) undisturbed(ctx context.Context, resolved []byte) error {
	path := filepath.Join(c.o.Out, "job.yaml")
	if err := os.WriteFile(path, resolved, 0o600); err != nil {
		return err
	}
	c.o.Say("an undisturbed run, in one process")
	cmd := exec.CommandContext(ctx, c.o.Program, "run", path, "--test-seed", fmt.Sprint(c.o.Seed), "--out", c.reference(), "--state", filepath.Join(c.o.Out, "undisturbed-state"))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("the undisturbed run: %w\n%s", err, out)
	}
	return nil
}

func (c *cluster) run(ctx context.Context, resolved []byte) error {
	if err := c.undisturbed(ctx, resolved); err != nil {
		return err
	}
	defer c.close()
	if err := c.start(); err != nil {
		return err
	}
	hearing, end := context.WithCancel(ctx)
	defer c.tap.running.Wait()
	defer end()
	if err := c.tap.listen(hearing, c); err != nil {
		return err
	}
	begin, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	if !c.whole(begin) {
		return errors.New("the cluster did not come to be")
	}
	c.begun = time.Now()
	leaders, workers := &dice{c.o.Seed}, &dice{^c.o.Seed}
	for done := 0; (done == 0 || len(c.due) > 0 || time.Since(c.begun) < c.o.Duration) && ctx.Err() == nil; done++ {
		if err := c.job(ctx, leaders, workers); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// job submits a job, disturbs the cluster until it is complete, and checks.
func (c *cluster) job(ctx context.Context, leaders, workers *dice) error {
	c.tap.begin()
	_, before := c.leader(ctx)
	q := api.SubmitRequest{Kind: jobs.Run, Config: c.config, TestSeed: &c.o.Seed}
	_, _ = rand.Read(q.Job[:]) // never fails
	j, err := c.submit(ctx, q)
	if err != nil {
		return err
	}
	begun := time.Now()
	lanes, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { c.disturbCoordinators(lanes, leaders) })
	running.Go(func() { c.disturbWorkers(lanes, workers) })
	j, err = c.await(ctx, j)
	stop()
	running.Wait()
	if err != nil {
		return err
	}
	within, cancel := context.WithTimeout(ctx, joinTime)
	defer cancel()
	if !c.whole(within) {
		return fmt.Errorf("not all coordinators are voters %v after the last fault", joinTime)
	}
	_, after := c.leader(ctx)
	if err := c.check(ctx, j, c.tap.begin(), after.Term-before.Term); err != nil {
		return err
	}
	c.mu.Lock()
	c.report.Jobs++
	r := &c.report
	text := fmt.Sprintf("job %d is complete after %.0f s and right: %d faults, %d steps, %d charges, %d lost so far", r.Jobs, time.Since(begun).Seconds(), r.FaultCount, r.Steps, r.Charges, r.Lost)
	c.mu.Unlock()
	c.o.Say(text)
	return nil
}

// submit asks until there is a leader to take the job.
func (c *cluster) submit(ctx context.Context, q api.SubmitRequest) (j api.Job, err error) {
	for begun := time.Now(); time.Since(begun) < joinTime && ctx.Err() == nil; clock.Sleep(ctx, lookEvery) {
		if c.base != nil {
			err = c.client.Upload(ctx, c.base, nil)
		}
		if err == nil {
			j, err = c.client.Submit(ctx, q)
		}
		if err == nil || errors.As(err, new(api.Refused)) {
			return j, err
		}
	}
	return j, fmt.Errorf("the job could not be submitted: %w", err)
}

// await waits for the job's end.
func (c *cluster) await(ctx context.Context, j api.Job) (api.Job, error) {
	moved, shown := time.Now(), ""
	for clock.Sleep(ctx, lookEvery) == nil {
		ask, cancel := context.WithTimeout(ctx, askTime)
		now, err := c.client.Job(ask, j.Job.String())
		cancel()
		switch {
		case err == nil && now.State == jobs.Completed:
			return now, nil
		case err == nil && now.State.Ended():
			return now, fmt.Errorf("job %s is %s: %s", j.Job.Short(), now.State, now.Text)
		}
		at, fresh := c.tap.position()
		state := fmt.Sprint(at)
		if _, s := c.leader(ctx); s.Job != nil {
			state += fmt.Sprint(s.Job.Stage, s.Job.Done)
		}
		if state != shown || fresh.After(moved) {
			shown, moved = state, time.Now()
		}
		if time.Since(moved) > standstill {
			return now, fmt.Errorf("job %s stands still for %v at %s", j.Job.Short(), standstill, state)
		}
	}
	return j, context.Cause(ctx)
}

// healthy reports that nothing is wrong so far and nobody has ended it.
func (c *cluster) healthy() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.report.Violation == ""
}
