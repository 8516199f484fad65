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

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/pipeline/privacy"
)

const (
	progressRoute = "/replica/progress"
	shareTime     = 500 * time.Millisecond
	maxProgress   = 1 << 14 // bytes
)

// progressBoard keeps the running job's progress from going back after a change of leader. A new
// leader may be behind the last one, since it reads the images or trains on from a checkpoint. So each
// coordinator shows the furthest progress that it knows of, and the leader shares its own before it shows it.
type progressBoard struct {
	*member
	shared sync.Map // by replica id, the progress that it was given last

	mu       sync.Mutex
	own      *api.Progress // nil while this coordinator runs no job
	tracker  *page.Tracker // likewise
	furthest api.Progress
}

// later returns the later of two reports on a job, with the larger ε. Of equal ones it returns p.
func later(known, p api.Progress) api.Progress {
	if known.Job != p.Job {
		return p
	}
	merged := p
	if p.Behind(known) {
		merged = known
	}
	merged.Epsilon = max(known.Epsilon, p.Epsilon)
	merged.Budget = max(known.Budget, p.Budget)
	return merged
}

// setOwn records this coordinator's own progress; nil once its attempt is over.
func (b *progressBoard) setOwn(p *api.Progress) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.own = p
	if p != nil {
		b.furthest = later(b.furthest, *p)
	}
}

func (b *progressBoard) setTracker(t *page.Tracker) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tracker = t
}

// current returns this coordinator's own progress and the running job's tracker. Each may be nil.
func (b *progressBoard) current() (*api.Progress, *page.Tracker) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.own, b.tracker
}

// learn records progress that is not this coordinator's own.
func (b *progressBoard) learn(p api.Progress) {
	if p.Job != b.store.Jobs().Running {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.furthest.Job != p.Job || b.furthest.Behind(p) {
		b.furthest = later(b.furthest, p)
	} else {
		b.furthest = later(p, b.furthest)
	}
}

// catchingUp reports whether this coordinator's own progress counts nothing yet, or is behind. Only
// then may a leader learn from its followers, which can be ahead by a sum that is not committed.
func (b *progressBoard) catchingUp() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.own == nil || b.own.Total == 0 || b.own.Behind(b.furthest)
}

// recall learns from the ledger how far a job's private phases have come.
func (b *progressBoard) recall(j jobs.Job) {
	view := b.store.View()
	run, _ := view.Run(ledger.RunID(j.Run))
	for i, phase := range slices.Backward(run.Phases) {
		if phase.Charges == 0 {
			continue
		}
		p := api.Progress{
			Job: j.Job, Name: j.Name, Stage: phase.Mechanism.Phase, Order: 1 + i,
			Done: phase.Commits, Total: phase.Mechanism.Steps, Unit: "steps",
		}
		if !run.Admit.TestMode {
			if spent, err := privacy.Spent(view, run); err == nil {
				p.Epsilon = spent
				p.Budget = run.Admit.Budget.Epsilon()
			}
		}
		b.learn(p)
		return
	}
}

// shown returns the progress for the status, or nil. It has no speed and no time left while the job waits.
func (b *progressBoard) shown(running jobs.ID, quorum bool) *api.Progress {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := b.furthest
	if running == (jobs.ID{}) || p.Job != running {
		return nil
	}
	switch own := b.own; {
	case !quorum:
		p.Waiting = "waiting for a majority of the coordinators"
	case own != nil && own.Waiting != "":
		p.Waiting = own.Waiting
	case own != nil && own.Behind(p) && own.Total == 0:
		p.Waiting = "coordinator " + b.id.Name + " is at the stage " + strconv.Quote(own.Stage)
	case own == nil || own.Behind(p):
		p.Waiting = "coordinator " + b.id.Name + " is catching up"
	case b.tracker != nil:
		p.Waiting = b.tracker.Waiting()
	}
	if p.Waiting != "" {
		p.Rate = 0
		p.Left = 0
	}
	return &p
}

// share sends the coordinators in reach what the leader is about to show.
func (b *progressBoard) share(ctx context.Context, p api.Progress) {
	// These are of this coordinator alone.
	p.Waiting = ""
	p.Rate = 0
	p.Left = 0
	body, err := json.Marshal(p)
	if !b.leads() || err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, shareTime)
	defer cancel()
	var sending sync.WaitGroup
	defer sending.Wait()
	for _, server := range b.store.Node().Servers() {
		last, _ := b.shared.Load(server.ID)
		if server.ID == b.store.Node().ID() || !server.Reachable || last == string(body) {
			continue
		}
		sending.Go(func() {
			url := "https://" + string(server.Address) + progressRoute
			r, err := http.NewRequestWithContext(ctx, http.MethodPut, url, bytes.NewReader(body))
			if err != nil {
				return
			}
			if answer, err := b.port.Client("").Do(r); err == nil { // else it gets the next one
				answer.Body.Close()
				b.shared.Store(server.ID, string(body))
			}
		})
	}
}

// receive serves progressRoute.
func (b *progressBoard) receive(w http.ResponseWriter, r *http.Request) {
	var p api.Progress
	if who, ok := peer.From(r); !ok || who.Role != certs.Coordinator {
		w.WriteHeader(http.StatusForbidden)
	} else if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxProgress)).Decode(&p) != nil {
		w.WriteHeader(http.StatusBadRequest)
	} else {
		b.learn(p)
	}
}
