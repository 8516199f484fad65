package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
)

// fleets keeps one fleet of workers while this coordinator leads: at work on a
// job, or in the lobby, where workers wait for the next one.
type fleets struct {
	node *node

	mu      sync.Mutex
	current *natsfleet.Fleet
	term    uint64
	job     jobKey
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

// of returns the fleet of a job in a term in which this coordinator leads, after
// ending whatever there was. Workers obey the highest term: nobody else may
// speak in it.
//
// Its workers' devices are of the kinds that the job is computed on now, until others take over.
func (f *fleets) of(term uint64, key jobKey, home home, now []string, b briefing) (fleet.Fleet, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.place.term != term || f.place.job != key {
		f.place = place{term: term, job: key, home: home, now: now, backoff: cmp.Or(f.node.o.backoff, minBackoff)}
		f.place.move(f.place.first(trusted(f.present()), time.Now()), f.node.log)
	}
	return f.open(term, key, f.place.now, b)
}

// lobby returns the fleet in which workers wait for a job, whatever they compute on.
func (f *fleets) lobby(term uint64) (fleet.Fleet, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.open(term, jobKey{}, nil, briefing{})
}

// computedOn are the kinds of device on which the last job was at work, and when others took it
// over; zero if nobody has.
func (f *fleets) computedOn() (kinds []string, since time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.place.now, f.place.moved
}

// move closes the fleet of a job that other workers shall go on with. Whoever needs one asks
// again, and gets theirs.
func (f *fleets) move(now time.Time) {
	if f.current == nil || f.job != f.place.job || f.term != f.place.term {
		return
	}
	if !f.place.move(f.place.due(trusted(f.present()), now), f.node.log) {
		return
	}
	f.place.moved = now
	if err := f.current.Replace(); err != nil {
		f.node.log.Warn("the workers could not be told that others take over", "cause", err)
	}
	f.current = nil
}

func (f *fleets) open(term uint64, key jobKey, kinds []string, b briefing) (fleet.Fleet, error) {
	if now, leads := f.node.store.Leads(); f.closed || !leads || now != term {
		return nil, fmt.Errorf("%w: it has no workers in term %d", coordinator.ErrDeposed, term)
	}
	if f.current != nil && f.term == term && f.job == key {
		return f.current, nil
	}
	f.end(f.term == term)
	server := f.node.server()
	opened, err := natsfleet.Open(natsfleet.Options{
		Mixes: key == f.place.job && f.place.home.mixes, Lanes: func(kind string) int { lanes, _ := choice.Lanes(kind); return lanes },
		Server: server, Run: key, Kinds: kinds, Job: b.job, Admission: b.admission, SamplingJob: b.samplingJob, Term: term, Direct: f.node.o.Link == LinkDirect,
		Refused: server.Refused, Logger: f.node.jobLog(jobs.ID(key)), Changed: f.node.countWorker,
		Lost: func(worker, cause string) { f.node.roster.lose(worker, sentence(errors.New(cause)), time.Now()) },
	})
	if err != nil {
		return nil, err
	}
	f.current, f.term, f.job = opened, term, key
	return opened, nil
}

// end ends what there is. Workers of a leader that still leads join its next
// fleet; those of another one must not be called away from its successor's.
func (f *fleets) end(leading bool) {
	switch {
	case f.current == nil:
	case leading:
		if err := f.current.Close(); err != nil {
			f.node.log.Warn("the workers could not be told that a job is over", "cause", err)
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
	term, leads := f.node.store.Leads()
	f.end(leads && f.term == term && len(f.node.store.Node().Servers()) == 1)
}

// drop ends what there is on a bus that has ended.
func (f *fleets) drop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.end(false)
}

// renew ends what there is, for a job that this coordinator begins again in the same
// term: it counts its generations from the beginning.
func (f *fleets) renew() {
	f.mu.Lock()
	defer f.mu.Unlock()
	term, leads := f.node.store.Leads()
	f.end(leads && f.term == term)
}

// idle reports that workers shall wait in the lobby: no job runs, or the one that does has not
// asked for them since this coordinator leads, because it reads its images. Without the lobby
// no worker would reach the leader meanwhile, and it would hand over.
func (f *fleets) idle() bool {
	_, computes := f.node.store.SessionTurned()
	return f.node.store.Jobs().Running == [16]byte{} || f.current == nil && !computes
}

// watch opens the lobby when this coordinator leads and needs no worker yet, and ends
// what there is when it does not lead any more.
func (f *fleets) watch(ctx context.Context) error {
	for {
		changed := f.node.store.Watch()
		term, leads := f.node.store.Leads()
		f.mu.Lock()
		if leads && term != f.led {
			f.led = term
			f.node.jobLog(f.node.store.Jobs().Running).Info("this coordinator leads", "term", term)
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

// now is the current fleet, or nil.
func (f *fleets) now() *natsfleet.Fleet {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.current
}

// members are the trusted ones of everyone.
func (f *fleets) members() []natsfleet.Member { return trusted(f.everyone()) }

// everyone is the workers of the current fleet, with those that could not join.
func (f *fleets) everyone() []natsfleet.Member {
	if f == nil {
		return nil
	}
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
