// Package histories tests who pays against a model. It makes up histories of a folder whose true persons it knows, plays
// them on a Site, and holds what the site does against the manual's promises:
//
//   - whoever the rules cover is in one cohort, and is at most one unit of each run;
//   - a lookup names exactly the runs that have read the person;
//   - after a withdrawal no run reads that person, in any data domain, and nobody else is left out;
//   - a folder that keeps the rules is admitted, at the latest once the refusal's remedy is applied.
//
// The model knows nothing of tags, and infers nothing: it has made every person itself.
package histories

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// SlicesInScan is the number of images of each scan.
const SlicesInScan = 3

// Unit is some scans under one id. Scans with one number have the same pixels.
type Unit struct {
	ID    string
	Scans []int
}

// Run asks for a run on a folder.
type Run struct {
	Domain string
	Cohort int
	Units  []Unit
	Slices int  // that are read of each scan: 1 or 2
	Crash  bool // the run stops after its admission, and before its end
}

// Query names a person.
type Query struct {
	IDs   []string
	Scans []int
	AsIn  string // a run, or ""
}

// ErrRefused is wrapped by the errors of a Site that refuses something in good order. All others fail the test.
var ErrRefused = errors.New("refused")

// Site is what is tested. The data domains "a" and "b" are registered there, with ample budgets.
type Site interface {
	// Run returns the run's id, and the ids of the units that it reads.
	Run(Run) (id string, read []string, err error)
	// Resume finishes the run that has crashed, on a folder. It returns the number of images that it leaves out of
	// those that it began with and that are still there; -1 if it cannot tell.
	Resume([]Unit) (leftOut int, err error)
	// Lookup returns the runs of data domain "a" that have read a person, oldest first.
	Lookup(Query) ([]string, error)
	Withdraw(Query) error
	// Restore makes a backup, calls between, and then goes on with a ledger that is restored from the backup.
	Restore(between func()) error
}

// person is a true one.
type person struct {
	name      string
	seen      []int // the scans that were in the folder of an admitted run
	lent      int   // the scan that was misfiled into another unit, or 0
	lentTo    *person
	cohort    int
	runs      []string
	withdrawn bool
}

// entry is a person's unit in the folder.
type entry struct {
	who      *person
	id       string
	scans    []int
	misfiled []int // scans of others
}

func (e *entry) unit() Unit { return Unit{e.id, slices.Concat(e.scans, e.misfiled)} }

// history is the truth.
type history struct {
	site    Site
	rand    *rand.Rand
	log     []string
	counts  map[string]int
	persons []*person
	folder  []*entry
	ownerOf map[int]*person      // of each scan
	holders map[string][]*person // of each id, in the folders of admitted runs, oldest first
	lastID  map[*person]holding
	numbers int // for scans and ids
	cohorts int
	slices  int
}

// holding is a person's id in a run.
type holding struct{ id, run string }

// failure ends a history.
type failure struct{ error }

// Play plays the history of a seed on a site. It returns how often each thing has happened, and the first broken promise
// with the history up to there.
func Play(site Site, seed uint64, events int) (counts map[string]int, err error) {
	h := &history{
		site:    site,
		rand:    rand.New(rand.NewPCG(seed, 0)),
		counts:  map[string]int{},
		ownerOf: map[int]*person{},
		holders: map[string][]*person{},
		lastID:  map[*person]holding{},
		slices:  1,
	}
	defer func() {
		switch stop := recover().(type) {
		case nil:
		case failure:
			err = fmt.Errorf("seed %d: %w\n  %s", seed, stop.error, strings.Join(h.log, "\n  "))
		default:
			panic(stop)
		}
	}()
	for range 6 {
		h.add()
	}
	h.run(false)
	for range events {
		for range 1 + h.rand.IntN(3) {
			pick(h, changes)(h)
		}
		pick(h, acts)(h)
	}
	h.run(false)
	return h.counts, nil
}

func pick[T any](h *history, all []T) T { return all[h.rand.IntN(len(all))] }

// note records an event of a kind.
func (h *history) note(kind string, details ...any) {
	h.counts[kind]++
	h.log = append(h.log, strings.TrimSpace(kind+" "+fmt.Sprintln(details...)))
}

func (h *history) failf(format string, args ...any) { panic(failure{fmt.Errorf(format, args...)}) }

// refused reports whether an error is a refusal, and ends the history at any other.
func (h *history) refused(err error) bool {
	if err != nil && !errors.Is(err, ErrRefused) {
		h.failf("%w", err)
	}
	if err != nil {
		h.log = append(h.log, "  "+err.Error())
	}
	return err != nil
}

func (h *history) units() []Unit {
	var all []Unit
	for _, e := range h.folder {
		all = append(all, e.unit())
	}
	return all
}

func (h *history) entryOf(p *person) *entry {
	at := slices.IndexFunc(h.folder, func(e *entry) bool { return e.who == p })
	if at < 0 {
		return nil
	}
	return h.folder[at]
}

// somebody returns a person who matches, or nil.
func (h *history) somebody(matches func(*person) bool) *person {
	some := slices.DeleteFunc(slices.Clone(h.persons), func(p *person) bool { return !matches(p) })
	if len(some) == 0 {
		return nil
	}
	return pick(h, some)
}
