package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// fleets keeps one fleet of workers while this coordinator leads: at work on a job, or in the lobby,
// where workers wait for the next one.
type fleets struct {
	store   *coordinator.Store
	log     *slog.Logger
	jobLog  func(jobs.ID) *slog.Logger
	server  func() bus.Managed
	direct  bool          // the ring goes straight from worker to worker
	backoff time.Duration // see minBackoff

	history workerHistory
	changes [natsfleet.LostFailed + 1]atomic.Uint64 // how many workers have joined, or were lost in each way

	mu      sync.Mutex
	current *natsfleet.Fleet
	term    uint64 // of current
	job     jobKey // likewise
	place   place  // of the last job that was at work
	led     uint64 // the last term in which this coordinator was seen to lead
	closed  bool   // the coordinator is stopping, and its loops must open no other fleet
}

// jobKey is a job's id; the zero value is the lobby.
type jobKey [16]byte

// briefing is what workers are told of a job, and on which condition.
type briefing struct {
	job         []byte
	admission   *natsfleet.Admission // nil for public images
	samplingJob []byte               // for sampling-only workers; nil: they stand by
}

// of returns a job's fleet for a term in which this coordinator leads, after ending any other fleet.
// Workers obey the highest term. The job is computed on the kinds of device in now, until others take over.
func (f *fleets) of(term uint64, key jobKey, home home, now []string, b briefing) (fleet.Fleet, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.place.term != term || f.place.job != key {
		f.place = place{term: term, job: key, home: home, now: now, backoff: f.backoff}
		f.place.move(f.place.first(trusted(f.present()), time.Now()), f.log)
	}
	return f.open(term, key, f.place.now, b)
}

// lobby returns the fleet in which workers wait for a job, whatever they compute on.
func (f *fleets) lobby(term uint64) (fleet.Fleet, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.open(term, jobKey{}, nil, briefing{})
}

// computedOn returns the kinds of device of the last job, and when other workers took it over, if any did.
func (f *fleets) computedOn() (kinds []string, since time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.place.now, f.place.moved
}

// move closes a job's fleet if workers of other kinds should take over. The job then asks for a new one.
func (f *fleets) move(now time.Time) {
	if f.current == nil || f.job != f.place.job || f.term != f.place.term {
		return
	}
	if !f.place.move(f.place.due(trusted(f.present()), now), f.log) {
		return
	}
	f.place.moved = now
	if err := f.current.Replace(); err != nil {
		f.log.Warn("the workers could not be told that others take over", "cause", err)
	}
	f.current = nil
}

func (f *fleets) open(term uint64, key jobKey, kinds []string, b briefing) (fleet.Fleet, error) {
	if now, leads := f.store.Leads(); f.closed || !leads || now != term {
		return nil, fmt.Errorf("%w: it has no workers in term %d", coordinator.ErrDeposed, term)
	}
	if f.current != nil && f.term == term && f.job == key {
		return f.current, nil
	}
	f.end(f.term == term)
	server := f.server()
	opened, err := natsfleet.Open(natsfleet.Options{
		Server: server, Run: key, Term: term, Direct: f.direct,
		Job: b.job, SamplingJob: b.samplingJob, Admission: b.admission,
		Kinds: kinds, Mixes: key == f.place.job && f.place.home.mixes,
		Lanes:   func(kind string) int { lanes, _ := choice.Lanes(kind); return lanes },
		Refused: server.Refused,
		Logger:  f.jobLog(jobs.ID(key)),
		Changed: func(c natsfleet.Change) { f.changes[c].Add(1) },
		Lost:    func(worker, cause string) { f.history.lose(worker, oneLine(cause), time.Now()) },
	})
	if err != nil {
		return nil, err
	}
	f.current = opened
	f.term = term
	f.job = key
	return opened, nil
}

// end ends the current fleet. If this coordinator still leads, its workers are told to join the next one.
// Otherwise they are told nothing, since they may work for its successor already.
func (f *fleets) end(leading bool) {
	switch {
	case f.current == nil:
	case leading:
		if err := f.current.Close(); err != nil {
			f.log.Warn("the workers could not be told that a job is over", "cause", err)
		}
	default:
		f.current.Abandon()
	}
	f.current = nil
}

func (f *fleets) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	term, leads := f.store.Leads()
	f.end(leads && f.term == term && len(f.store.Node().Servers()) == 1)
}

// drop abandons the fleet, whose bus has ended.
func (f *fleets) drop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.end(false)
}

// renew ends the fleet before a new attempt at a job in the same term, which counts its generations anew.
func (f *fleets) renew() {
	f.mu.Lock()
	defer f.mu.Unlock()
	term, leads := f.store.Leads()
	f.end(leads && f.term == term)
}

// idle reports whether workers should wait in the lobby: no job runs, or it still reads its images.
// Without the lobby no worker would reach the leader meanwhile, and it would hand over.
func (f *fleets) idle() bool {
	_, computes := f.store.SessionTurned()
	return f.store.Jobs().Running == [16]byte{} || f.current == nil && !computes
}

// watch opens the lobby while this coordinator leads and no job needs workers, and ends the fleet
// when it loses the lead.
func (f *fleets) watch(ctx context.Context) error {
	for {
		changed := f.store.Watch()
		term, leads := f.store.Leads()
		f.mu.Lock()
		if leads && term != f.led {
			f.led = term
			f.jobLog(f.store.Jobs().Running).Info("this coordinator leads", "term", term)
		}
		stale := f.current != nil && (!leads || f.term != term)
		if stale {
			f.end(false)
		}
		var err error
		if leads && f.idle() {
			_, err = f.open(term, jobKey{}, nil, briefing{})
		}
		if leads {
			f.move(time.Now())
		}
		f.mu.Unlock()
		if err != nil && !errors.Is(err, coordinator.ErrDeposed) {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(gathering):
		}
	}
}

// recheck ends the membership of workers that are refused by now.
func (f *fleets) recheck() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.current != nil {
		f.current.Recheck()
	}
}

// now returns the current fleet, or nil.
func (f *fleets) now() *natsfleet.Fleet {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.current
}

// everyone returns the workers of the current fleet, with those that could not join.
func (f *fleets) everyone() []natsfleet.Member {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.present()
}

func (f *fleets) present() []natsfleet.Member {
	if f.current == nil {
		return nil
	}
	return f.current.Members()
}
