// Package chaos starts a cluster of real processes on this machine, gives it one
// job after another, disturbs it at random, and holds what it must keep: no step
// is released that was not charged, none is committed with two states, all replicas
// have the same ledger, and every job ends with the files of an undisturbed run. It
// does the like to the sites of a joint run and their relay.
//
// The random choices are a function of a seed. When they strike depends on the
// machine, so the same seed repeats the schedule and not every interleaving.
package chaos

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Options say what is started and for how long it is disturbed.
type Options struct {
	Program      string // the executable of dploda
	Seed         uint64
	Duration     time.Duration // the last job begins before its end
	Coordinators int
	Workers      int
	Out          string // a new folder of states and logs
	Config       string // of the job, YAML; its data must be public
	Say          func(text string)
	// Faults names the only kinds that strike; nil: all. Jobs go on beyond Duration until
	// each has struck a coordinator, or a site.
	Faults []string
	// Sites, unless it is 0, is the number of sites whose joint runs are disturbed, in the place
	// of a cluster. Coordinators, Workers and Config are then not read.
	Sites int
}

// DefaultJob is a config whose undisturbed run takes about ten seconds.
//
//go:embed job.yaml
var DefaultJob string

// Report is what happened.
type Report struct {
	Seed         uint64           `json:"seed"`
	Seconds      float64          `json:"seconds"`
	Coordinators int              `json:"coordinators"`
	Workers      int              `json:"workers"`
	Sites        int              `json:"sites,omitempty"`
	Kills        int              `json:"kills,omitempty"`        // of sites
	Short        int              `json:"phases_short,omitempty"` // because kills used up a site's reserve
	Jobs         int              `json:"jobs"`
	Steps        int              `json:"steps"`
	Charges      int              `json:"charges"`
	Lost         int              `json:"charges_lost"`        // charges without a release
	LeaderFaults int              `json:"leader_faults"`       // that can depose a leader
	Terms        uint64           `json:"terms"`               // by which raft's term has grown
	Releases     int              `json:"releases_heard"`      // distinct steps that the tap heard
	Artefacts    int              `json:"artefacts_compared"`  // adapters and sets of images, all replicas
	FaultCount   int              `json:"fault_count"`         // of all kinds
	Faults       map[string]int   `json:"faults"`              // by kind
	Times        map[string]Times `json:"times"`               // by kind
	Memory       []Memory         `json:"coordinators_memory"` // after each job
	Schedule     []string         `json:"schedule"`
	Violation    string           `json:"violation,omitempty"`
}

// Times are the seconds from the begin of a fault to the next step that was
// released. The load of the machine is in them.
type Times struct {
	Count  int     `json:"count"`
	Median float64 `json:"median"`
	Max    float64 `json:"max"`
}

// Memory is what the coordinators held after a job: resident MiB and open files,
// the largest of all.
type Memory struct {
	MiB   int `json:"mib"`
	Files int `json:"files"`
}

func times(seconds []float64) Times {
	slices.Sort(seconds)
	return Times{len(seconds), seconds[len(seconds)/2], seconds[len(seconds)-1]}
}

// Text is the report for people.
func (r *Report) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d: %d jobs, %d steps and %d faults in %.0f s ", r.Seed, r.Jobs, r.Steps, r.FaultCount, r.Seconds)
	if r.Sites > 0 {
		fmt.Fprintf(&b, "at %d sites\n%d charges, %d of them lost; %d kills of sites, %d phases short; %d files compared\n", r.Sites, r.Charges, r.Lost, r.Kills, r.Short, r.Artefacts)
	} else {
		fmt.Fprintf(&b, "on %d coordinators and %d workers\n", r.Coordinators, r.Workers)
		fmt.Fprintf(&b, "%d charges, %d of them lost; %d faults that can depose a leader, %d terms\n", r.Charges, r.Lost, r.LeaderFaults, r.Terms)
		fmt.Fprintf(&b, "%d released steps heard, %d files compared\n", r.Releases, r.Artefacts)
	}
	if n := len(r.Memory); n > 0 {
		fmt.Fprintf(&b, "coordinators: %d MiB and %d files after the first job, %d MiB and %d files after the last\n",
			r.Memory[0].MiB, r.Memory[0].Files, r.Memory[n-1].MiB, r.Memory[n-1].Files)
	}
	for _, k := range slices.Sorted(maps.Keys(r.Faults)) {
		fmt.Fprintf(&b, "  %-22s %4d", k, r.Faults[k])
		if t, ok := r.Times[k]; ok {
			fmt.Fprintf(&b, "   next step after %.2f s (median of %d), %.2f s at most", t.Median, t.Count, t.Max)
		}
		b.WriteByte('\n')
	}
	if r.Violation != "" {
		fmt.Fprintf(&b, "VIOLATION: %s\n", r.Violation)
	}
	return b.String()
}
