package cluster

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/inputs/config"
)

// Workers with different kinds of device round differently. A run takes them all, and its core
// keeps the kinds apart. The fleet of a pre-training takes one kind, and that of a run whose config
// declares some takes these. Which they are may then change while the job runs: machines are upgraded
// one by one, and GPUs fail and come back.

// home is where a job belongs: on the kinds that its config names, or on the one that it began on.
type home struct {
	kinds    []string
	declared bool
	mixes    bool // workers of other kinds take part, too
	fixed    bool // they never take over
}

// homeOf returns a run's home, without its kinds.
func homeOf(w config.Workers) home {
	return home{declared: len(w.Kinds) > 0, mixes: len(w.Kinds) == 0 && !w.SingleKind, fixed: w.SingleKind}
}

// next returns the kinds on which a job goes on that is computed on now. It stays while such workers are
// there, unless it can go home: from a processor to a GPU, or to the kinds that its config declares.
func (h home) next(now []string, workers []natsfleet.Member, at time.Time) []string {
	if h.mixes || h.fixed {
		return now
	}
	workers = slices.DeleteFunc(slices.Clone(workers), func(m natsfleet.Member) bool {
		return m.Why != "" && slices.Contains(now, m.Kind) // it may join and cannot prepare the job
	})
	hasWorkers := func(kinds []string) bool {
		return slices.ContainsFunc(workers, func(m natsfleet.Member) bool { return slices.Contains(kinds, m.Kind) && there(m, at) })
	}
	better := h.declared || slices.ContainsFunc(h.kinds, choice.GPU) && !slices.ContainsFunc(now, choice.GPU)
	switch {
	case hasWorkers(h.kinds) && (better || !hasWorkers(now)):
		return h.kinds
	case hasWorkers(now):
		return now
	}
	if kind, _ := commonKind(workers, at); kind != "" {
		return []string{kind}
	}
	return now
}

// gathering is how long the workers of a cluster that was just started, or that rejoin
// after a job, have to come after the first of them.
const gathering = 2 * time.Second

// there reports whether a worker is present. One that was refused counts while it keeps asking.
func there(m natsfleet.Member, now time.Time) bool {
	return m.Why == "" || now.Sub(m.Asked) < refusedRetry+joinTime
}

// commonKind returns the kind that a job begins on if its config names none. Of the present workers' kinds it prefers
// a GPU's, then the one that most have, then the newest. It returns "" if no worker is present, and is not settled
// while more may be about to come.
func commonKind(workers []natsfleet.Member, now time.Time) (best string, settled bool) {
	rank := map[string]int{}
	for _, m := range workers {
		if !there(m, now) || m.Kind == "" {
			continue
		}
		settled = settled || now.Sub(m.Asked) >= gathering
		if rank[m.Kind]++; rank[m.Kind] == 1 && choice.GPU(m.Kind) {
			rank[m.Kind] += len(workers)
		}
		if cmp.Or(cmp.Compare(rank[m.Kind], rank[best]), cmp.Compare(m.Kind, best)) > 0 {
			best = m.Kind
		}
	}
	return best, settled
}

// minBackoff is how long other workers must have been the better ones before they take over a
// job: a process that starts again is back by then. The next time it is twice as long, so that
// those who take over have the time to ask again after they were refused. Where the job goes on
// meanwhile, each change doubles it up to maxBackoff: a GPU that fails again and again, or
// cannot prepare the job, takes little of the job's time.
const (
	minBackoff = 20 * time.Second
	maxBackoff = 10 * time.Minute
)

// place is where a job is computed while one coordinator leads.
type place struct {
	term uint64
	job  jobKey
	home home
	now  []string // kinds of device

	next     []string // that are the better ones since
	since    time.Time
	failures int           // times that the job's own workers have gone since one of them was ready
	backoff  time.Duration // the first; see minBackoff
	changes  int
	moved    time.Time // when others took over
}

// first returns the kinds on which the job begins: those of the waiting workers, if none has its own.
func (p *place) first(waiting []natsfleet.Member, at time.Time) []string {
	if _, settled := commonKind(waiting, at); !settled {
		return p.now
	}
	return p.home.next(p.now, waiting, at)
}

// due returns the kinds on which the job should be computed at this time.
func (p *place) due(workers []natsfleet.Member, at time.Time) []string {
	own := func(m natsfleet.Member) bool { return slices.Contains(p.now, m.Kind) }
	goesOn := slices.ContainsFunc(workers, func(m natsfleet.Member) bool { return own(m) && m.Ready })
	if goesOn {
		p.failures = 0
	}
	if p.failures > 1 { // that they prepare the job once more is no reason to wait for them
		workers = slices.DeleteFunc(slices.Clone(workers), own)
	}
	next := p.home.next(p.now, workers, at)
	if !slices.Equal(next, p.next) {
		if !goesOn && !slices.Equal(next, p.now) {
			p.failures++
		}
		p.next, p.since = next, at
	}
	wait := p.backoff << min(p.changes, 1)
	if goesOn {
		wait = max(wait, min(p.backoff<<min(p.changes, 10), maxBackoff))
	}
	if at.Sub(p.since) < wait {
		return p.now
	}
	return next
}

// move brings the job to other kinds, and reports whether they differ from its present ones.
func (p *place) move(to []string, log *slog.Logger) bool {
	if slices.Equal(to, p.now) {
		return false
	}
	log.Warn("other workers take over the job", "computed on", p.now, "from now on", to)
	p.now = to
	p.failures = 0
	p.changes++
	return true
}
