package cluster

import (
	"log/slog"
	"slices"
	"sync"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/internal/system/watch"
)

// leaderStages are the stages of a run that only the leader carries out, in their order.
var leaderStages = []string{rundir.StageSample, "classifier", rundir.StageReport}

// api.Progress.Order = maxPhases·stage + phase. Both count from 1, and are 0 before the first:
// private phases come before the first of leaderStages, and between them.
const (
	maxPhases     = 1000
	samplingOrder = maxPhases
)

// observer passes what a job reports on to the progress board, the job's page and the logs.
type observer struct {
	*member
	j        jobs.Job
	page     *page.Tracker
	board    *progressBoard
	obstacle *obstacle
	jobLog   *slog.Logger

	mu           sync.Mutex
	stage, phase int
}

// enter notes that the job has come to a stage that only the leader carries out.
func (o *observer) enter(stage string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.Index(leaderStages, stage); i >= 0 {
		o.stage = 1 + i
		o.phase = 0
	}
}

func (o *observer) order() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.stage*maxPhases + o.phase
}

func (o *observer) Stage(name string) {
	log := o.log
	if o.leads() { // the job's log names each stage once
		log = o.jobLog
	}
	log.Info("stage", "job", o.j.Job.Short(), "stage", name)
	run, _ := o.store.View().Run(ledger.RunID(o.j.Job))
	if i := slices.IndexFunc(run.Phases, func(p ledger.PhaseView) bool { return p.Mechanism.Phase == name }); i >= 0 {
		o.mu.Lock()
		o.phase = 1 + i
		o.mu.Unlock()
	}
	o.board.setOwn(&api.Progress{Job: o.j.Job, Name: o.j.Name, Stage: name, Order: o.order()})
	o.page.Stage(name)
}

func (o *observer) Progress(p watch.Progress) {
	o.board.setOwn(&api.Progress{
		Job: o.j.Job, Name: o.j.Name, Stage: p.Stage, Done: p.Done, Total: p.Total, Unit: p.Unit, Order: o.order(),
		Epsilon: p.Epsilon, Budget: p.Budget, Loss: p.Loss, Rate: p.Rate, Left: p.Left.Seconds(), Waiting: p.Waiting,
	})
	o.obstacle.clear()
	o.page.Progress(p)
}

func (o *observer) Note(text string) {
	o.log.Info("note", "job", o.j.Job.Short(), "text", text)
	o.page.Note(text)
}
