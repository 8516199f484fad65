package cluster

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/peer"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/report/page"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/internal/watch"
	"github.com/dploda/dploda/pipeline/privacy"
)

// A new leader may be behind the last one: it reads the images, or trains on from a checkpoint.
// So each coordinator keeps the furthest progress that it knows of, and shows that until its own
// has passed it. The leader gives the others what it shows, before it shows it.

// furthest returns the later of two reports on a job, with the larger ε.
func furthest(known, p api.Progress) api.Progress {
	if known.Job != p.Job {
		return p
	}
	epsilon, budget := max(known.Epsilon, p.Epsilon), max(known.Budget, p.Budget)
	if p.Behind(known) {
		p = known
	}
	p.Epsilon, p.Budget = epsilon, budget
	return p
}

// show takes in this coordinator's own progress; nil once it does not carry a job out.
func (n *node) show(p *api.Progress) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.progress = p; p != nil {
		n.reached = furthest(n.reached, *p)
	}
}

// learn takes in progress that is not this coordinator's own.
func (n *node) learn(p api.Progress) {
	if p.Job != n.store.Jobs().Running {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.reached.Job != p.Job || n.reached.Behind(p) {
		n.reached = furthest(n.reached, p)
	} else {
		n.reached = furthest(p, n.reached)
	}
}

// catchesUp reports that this coordinator's own progress counts nothing yet, or is behind. Only
// then does a leader look at the followers', who may be ahead of it by a sum that is not committed.
func (n *node) catchesUp() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.progress == nil || n.progress.Total == 0 || n.progress.Behind(n.reached)
}

// recall takes in from the ledger how far a job's private phases came, for a coordinator that
// has just started.
func (n *node) recall(j jobs.Job) {
	view := n.store.View()
	run, _ := view.Run([16]byte(j.Run))
	for i, phase := range slices.Backward(run.Phases) {
		if phase.Charges == 0 {
			continue
		}
		p := api.Progress{Job: j.Job, Name: j.Name, Stage: phase.Mechanism.Phase, Done: phase.Commits, Total: phase.Mechanism.Steps, Unit: "steps", Order: 1 + i}
		if !run.Admit.TestMode {
			if spent, err := privacy.Spent(view, run); err == nil {
				p.Epsilon, p.Budget = spent, run.Admit.Budget.Epsilon()
			}
		}
		n.learn(p)
		return
	}
}

// shownProgress has no speed and no time left while the job stands.
func (n *node) shownProgress(running jobs.ID, quorum bool) *api.Progress {
	n.mu.Lock()
	defer n.mu.Unlock()
	p, own := n.reached, n.progress
	if running == (jobs.ID{}) || p.Job != running {
		return nil
	}
	switch {
	case !quorum:
		p.Waiting = "waiting for a majority of the coordinators"
	case own != nil && own.Waiting != "":
		p.Waiting = own.Waiting
	case own != nil && own.Behind(p) && own.Total == 0:
		p.Waiting = "coordinator " + n.id.Name + " is at the stage " + strconv.Quote(own.Stage)
	case own == nil || own.Behind(p):
		p.Waiting = "coordinator " + n.id.Name + " is catching up"
	case n.watched != nil:
		p.Waiting = n.watched.Waiting()
	}
	if p.Waiting != "" {
		p.Rate, p.Left = 0, 0
	}
	return &p
}

const (
	progressRoute = "/replica/progress"
	shareTime     = 500 * time.Millisecond
	maxProgress   = 1 << 14 // bytes
)

// shareProgress gives the coordinators in reach what this one is about to show as the leader.
func (n *node) shareProgress(ctx context.Context, p api.Progress) {
	p.Waiting, p.Rate, p.Left = "", 0, 0 // these are this coordinator's alone
	body, err := json.Marshal(p)
	if _, leads := n.store.Leads(); !leads || err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, shareTime)
	defer cancel()
	var sending sync.WaitGroup
	defer sending.Wait()
	for _, server := range n.store.Node().Servers() {
		if last, _ := n.shared.Load(server.ID); server.ID == n.store.Node().ID() || !server.Reachable || last == string(body) {
			continue
		}
		sending.Go(func() {
			r, err := http.NewRequestWithContext(ctx, http.MethodPut, "https://"+string(server.Address)+progressRoute, bytes.NewReader(body))
			if err != nil {
				return
			}
			if answer, err := n.port.Client("").Do(r); err == nil { // else it hears of it with the next one
				answer.Body.Close()
				n.shared.Store(server.ID, string(body))
			}
		})
	}
}

// takeProgress serves progressRoute.
func (n *node) takeProgress(w http.ResponseWriter, r *http.Request) {
	var p api.Progress
	if who, ok := peer.From(r); !ok || who.Role != certs.Coordinator {
		w.WriteHeader(http.StatusForbidden)
	} else if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxProgress)).Decode(&p) != nil {
		w.WriteHeader(http.StatusBadRequest)
	} else {
		n.learn(p)
	}
}

// observer shows what a job does.
type observer struct {
	n    *node
	j    jobs.Job
	page *page.Tracker

	mu           sync.Mutex
	stage, phase int // see order
}

// watch has the running job shown; nil ends it.
func (n *node) watch(j jobs.Job, on *page.Tracker) *observer {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.watched = on
	return &observer{n: n, j: j, page: on}
}

// leadersStages are those of a run that only the leader carries out, in their order.
var leadersStages = []string{rundir.StageSample, "classifier", rundir.StageReport}

// enter says that the job has come to a stage that only the leader carries out.
func (o *observer) enter(stage string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.Index(leadersStages, stage); i >= 0 {
		o.stage, o.phase = 1+i, 0
	}
}

const (
	mostPhases    = 1000
	samplingOrder = mostPhases // the first of the leader's stages
)

// order is api.Progress.Order. Private phases come before the first of the leader's stages, and between them.
func (o *observer) order() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.stage*mostPhases + o.phase
}

func (o *observer) Stage(name string) {
	log := o.n.log
	if _, leads := o.n.store.Leads(); leads { // the others follow
		log = o.n.jobLog(o.j.Job)
	}
	log.Info("stage", "job", o.j.Job.Short(), "stage", name)
	run, _ := o.n.store.View().Run([16]byte(o.j.Job))
	for i, p := range run.Phases {
		if p.Mechanism.Phase == name {
			o.mu.Lock()
			o.phase = 1 + i
			o.mu.Unlock()
			break
		}
	}
	o.n.show(&api.Progress{Job: o.j.Job, Name: o.j.Name, Stage: name, Order: o.order()})
	o.page.Stage(name)
}

func (o *observer) Progress(p watch.Progress) {
	o.n.show(&api.Progress{
		Job: o.j.Job, Name: o.j.Name, Stage: p.Stage, Done: p.Done, Total: p.Total, Unit: p.Unit, Order: o.order(),
		Epsilon: p.Epsilon, Budget: p.Budget, Loss: p.Loss, Rate: p.Rate, Left: p.Left.Seconds(), Waiting: p.Waiting,
	})
	o.n.mended()
	o.page.Progress(p)
}

func (o *observer) Note(text string) {
	o.n.log.Info("note", "job", o.j.Job.Short(), "text", text)
	o.page.Note(text)
}
