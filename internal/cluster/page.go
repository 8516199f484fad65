package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/pipeline/results"
)

// pages renders the cluster as this coordinator knows it: all of it at "", and a job at "jobs/ID".
type pages struct {
	store    *coordinator.Store
	cluster  string // its name
	dir      stateFolder
	testMode bool
	status   func() api.Status
	progress *progressBoard
	archives *archives
	logs     *jobLogs

	ledger page.Ledger
}

// errNoPage is an fs.ErrNotExist.
var errNoPage = fmt.Errorf("this cluster has no such page, or has forgotten the job: %w", fs.ErrNotExist)

func (p *pages) render(path string, at time.Time) ([]byte, error) {
	id, one := strings.CutPrefix(path, "jobs/")
	if !one && path != "" {
		return nil, errNoPage
	}
	v := page.View{Name: "cluster " + p.cluster, Cluster: true}
	if one {
		j, err := p.store.Jobs().Find(id)
		if err != nil {
			return nil, errNoPage
		}
		if j.State == jobs.Completed {
			report, err := os.ReadFile(filepath.Join(p.dir.run(j.Job), "share", results.PageFile))
			if !errors.Is(err, fs.ErrNotExist) { // as of a pre-training
				return report, err
			}
		}
		v.Name = j.Name
		if err := p.job(&v, j); err != nil {
			return nil, err
		}
	} else if err := p.all(&v); err != nil {
		return nil, err
	}
	return v.HTML(at)
}

// logWait is how long a page waits for what other coordinators have to say of a job.
const logWait = 2 * time.Second

// job fills in what is known of a job.
func (p *pages) job(v *page.View, j jobs.Job) (err error) {
	if v.Run, err = p.run(j); err != nil {
		return err
	}
	v.Run.Name = j.Name
	v.Run.State = string(j.State)
	v.Run.Text = j.Text
	if at := p.status().Job; at != nil && at.Job == j.Job { // it knows of the other coordinators, too
		p.progress.share(context.Background(), *at)
		shown := &v.Run.Progress
		shown.Stage = at.Stage
		shown.Done = at.Done
		shown.Total = at.Total
		shown.Unit = at.Unit
		shown.Waiting = at.Waiting
	}
	spent, err := p.ledger.Runs(p.store.View(), j.Run)
	if err != nil {
		return err
	}
	if s, ok := spent[j.Run]; ok {
		v.Run.Epsilon = &s.Epsilon
	}
	if r := reserveOf(p.store.View(), j); r != nil {
		v.Run.Reserve = r.String()
	}
	ctx, cancel := context.WithTimeout(context.Background(), logWait)
	defer cancel()
	if j.Kind.PostProcesses() && j.State == jobs.Completed {
		summary, err := p.archives.summary(ctx, j.Job)
		v.Run.Samples = summary.Samples
		if err != nil && ctx.Err() == nil {
			v.Trouble = []string{sentence(err)}
		}
	}
	log, err := p.logs.Log(ctx, j.Job, false)
	if err != nil {
		return err
	}
	defer log.Close()
	v.Log, err = page.ReadLog(log)
	return err
}

// run returns a job's live tracker, or what its folder here says.
func (p *pages) run(j jobs.Job) (*page.Run, error) {
	if _, tracker := p.progress.current(); tracker != nil && p.store.Jobs().Running == j.Job {
		return tracker.Look()
	}
	if j.Kind.PostProcesses() {
		return page.TrackSampling(j.Name, p.dir.run(j.Job)).Look()
	}
	if j.Kind == jobs.Pretrain {
		spec, err := pretrainSpec(j)
		if err != nil {
			return nil, err
		}
		return page.TrackPretraining(spec, p.dir.run(j.Job)).Look()
	}
	spec, err := runSpec(j)
	if err != nil {
		return nil, err
	}
	return page.TrackRun(spec, p.dir.run(j.Job), j.TestSeed != nil || p.testMode).Look()
}

// mostEnded is how many of the jobs that ended are listed, the last ones.
const mostEnded = 20

// all fills in what is known of the cluster.
func (p *pages) all(v *page.View) (err error) {
	s := p.status()
	view := p.store.Jobs()
	if j, ok := view.Job(view.Running); ok {
		if err := p.job(v, j); err != nil {
			return err
		}
	}
	v.Trouble = append(s.Actions(), s.Notes...)
	if v.Domains, err = p.ledger.Domains(p.store.View()); err != nil {
		return err
	}
	if v.Jobs, err = p.jobs(view); err != nil {
		return err
	}
	slices.SortFunc(s.Replicas, func(a, b api.Replica) int { return strings.Compare(a.Name, b.Name) })
	for _, r := range s.Replicas {
		v.Coordinators = append(v.Coordinators, page.Node{
			Name: r.Name, State: r.Role, Version: r.Version, Text: r.Address,
			Wrong: r.Role == api.Unheard || r.Role == api.CatchUp,
		})
	}
	for _, w := range s.Workers {
		text := w.Text
		if text == "" && w.Speed > 0 {
			text = fmt.Sprintf("%s, %.1f examples/s", w.Kind, w.Speed)
		} else if text == "" && w.SamplingOnly {
			text = w.Kind + ", sampling only"
		}
		v.Workers = append(v.Workers, page.Node{
			Name: w.Name, State: w.State, Version: w.Version, Text: cmp.Or(text, w.Kind),
			Wrong: w.State != api.WorkerReady && w.State != api.WorkerJoining,
		})
	}
	for _, name := range s.Away {
		v.Workers = append(v.Workers, page.Node{Name: name, State: "away", Text: "expected back"})
	}
	for _, w := range s.Lost {
		v.Workers = append(v.Workers, page.Node{
			Name: w.Name, State: "lost", Version: w.Version, Text: w.String(), Wrong: true,
		})
	}
	return nil
}

// jobs lists those that run or wait and the last that ended, newest first.
func (p *pages) jobs(view jobs.View) ([]page.Job, error) {
	list := []page.Job{}
	ended := 0
	var runs [][16]byte
	var shown []jobs.Job
	for _, j := range slices.Backward(view.Jobs) {
		if j.State.Ended() {
			if ended++; ended > mostEnded {
				continue
			}
		}
		shown = append(shown, j)
		runs = append(runs, j.Run)
	}
	spent, err := p.ledger.Runs(p.store.View(), runs...)
	if err != nil {
		return nil, err
	}
	for _, j := range shown {
		line := page.Job{
			ID: j.Job.Short(), Name: j.Name, Kind: string(j.Kind), State: string(j.State),
			Position: slices.Index(view.Queue, j.Job) + 1, By: j.By, Text: j.Text, Submitted: j.Time,
		}
		if s, ok := spent[j.Run]; ok {
			line.Epsilon = &s.Epsilon
			line.Budget = s.Budget
		}
		list = append(list, line)
	}
	return list, nil
}
