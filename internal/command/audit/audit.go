// Package audit holds dploda to its privacy claims from outside: it runs phases
// on made-up data through the code of every real run (ledger in raft on disk,
// embedded bus, ring all-reduce, workers, coins, noise) and judges what they
// release.
//
// Part A measures the noise that is added to an exact sum, part B attacks one
// example of the largest allowed contribution, part C attacks the images of a
// whole training. A and B do so also with three sites, as their relay and one of
// them together see it. Only what the examples contribute and who reads the
// releases are the audit's own: worker.Task and coordinator.Learner are the doors.
package audit

import (
	"context"
	"fmt"
	"math"
	"os/exec"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/dploda/dploda/internal/phase"
)

// Options of Run. Part A requires Process, and part C something to attack.
type Options struct {
	Quick bool   // smaller, in seconds
	Parts string // some of "ABC"
	// Attacks are what part C attacks.
	Attacks []Attack
	// WholeRun and GroupedRun, unless nil, are attacked from end to end in part C. The latter's canaries are groups of images.
	WholeRun, GroupedRun WholeRun
	// Process is a command that runs ServeWorker, with stay if it gets --stay.
	Process func(ctx context.Context, args ...string) *exec.Cmd
	Observe func(part string) // may be nil
}

// Parts are all parts of the audit.
const Parts = "ABC"

// Row is one statistic of the audit's table.
type Row struct {
	Part   string `json:"part"`   // A, B or C
	Name   string `json:"name"`   // of the statistic
	Found  string `json:"found"`  // its value
	Accept string `json:"accept"` // what passes
	Pass   bool   `json:"pass"`
}

// Report is what an audit found.
type Report struct {
	Format int    `json:"format"` // 1
	Quick  bool   `json:"quick"`
	Rows   []Row  `json:"rows"`
	Alarms []Rate `json:"false_alarms"`
	Pass   bool   `json:"pass"`
}

// Rate bounds the probability that a right program fails a part.
type Rate struct {
	Part    string  `json:"part"`
	Rate    float64 `json:"rate"`
	Seconds float64 `json:"seconds"` // that the part took
}

// The rates at which parts fail a right program, at most. Part B adds to the
// rate of its bounds the chance that one of them misses 0.9 of the claim.
const (
	noiseAlarm  = 1e-9 // of each test
	worldsAlarm = 1e-6 // of each test's bound
	missAlarm   = 1e-6 // of each test
	oneRunAlarm = 1e-3 // of each training
)

// Run audits. A report comes with a nil error whether it passes or not.
func Run(ctx context.Context, o Options) (*Report, error) {
	report := &Report{Format: 1, Quick: o.Quick, Pass: true}
	worlds := worldsTests(o.Quick)
	for _, p := range []struct {
		name  string
		alarm float64
		run   func(context.Context) ([]Row, error)
	}{
		{"A", 2 * noiseAlarm, o.noise},
		{"B", float64(len(worlds)) * (worldsAlarm + missAlarm), func(ctx context.Context) ([]Row, error) { return runAll(ctx, worlds) }},
		{"C", float64(len(o.partC())) * oneRunAlarm, func(ctx context.Context) ([]Row, error) { return runAll(ctx, o.partC()) }},
	} {
		if !strings.Contains(o.Parts, p.name) {
			continue
		}
		if o.Observe != nil {
			o.Observe(p.name)
		}
		start := time.Now()
		rows, err := p.run(ctx)
		if err != nil {
			return nil, fmt.Errorf("part %s of the audit: %w", p.name, err)
		}
		report.Rows = append(report.Rows, rows...)
		report.Alarms = append(report.Alarms, Rate{p.name, p.alarm, time.Since(start).Seconds()})
		for _, r := range rows {
			report.Pass = report.Pass && r.Pass
		}
	}
	return report, nil
}

// test is one of several in a part.
type test interface {
	run(context.Context) ([]Row, error)
}

func runAll[T test](ctx context.Context, tests []T) (rows []Row, err error) {
	for _, t := range tests {
		some, err := t.run(ctx)
		if err != nil {
			return nil, err
		}
		rows = append(rows, some...)
	}
	return rows, nil
}

func (o Options) noise(ctx context.Context) ([]Row, error) {
	t := noiseTest{
		dim: 200_000, steps: 4, alarm: noiseAlarm, process: o.Process,
		crews: []crewSize{{workers: 1}, {workers: 2}, {workers: 4}, {workers: 8}, {workers: 4, kill: true}},
	}
	if o.Quick {
		t.dim, t.steps = 50_000, 2
	}
	shares := sharesTest{dim: t.dim, steps: t.steps, alarm: noiseAlarm / 2}
	smaller := shares
	smaller.gone = 1
	return runAll(ctx, []test{t, shares, smaller})
}

// worldsTests are part B's tests. Their numbers of trials make a bound of less
// than 0.9 of a right claim rarer than missAlarm.
func worldsTests(quick bool) []worldsTest {
	whole := worldsTest{name: "everyone in one step", sampleRate: 1, multiplier: 1, steps: 1, dim: 200_000, phases: 120, delta: 1e-3, alarm: worldsAlarm, claim: claimed}
	sampled := worldsTest{name: "a quarter in each of 4 steps", sampleRate: 0.25, multiplier: 0.7, steps: 4, dim: 200_000, phases: 10, delta: 0.05, alarm: worldsAlarm, claim: claimed}
	joint := worldsTest{name: "at one of two sites, " + seenByColluders, joint: true, sampleRate: 1, multiplier: 1, steps: 1, dim: 200_000, phases: 24, delta: 0.01, alarm: worldsAlarm, claim: claimed}
	if quick {
		whole.phases, whole.delta = 6, 0.05
		joint.phases, joint.delta, joint.multiplier = 3, 0.2, 0.5
		return []worldsTest{whole, joint}
	}
	return []worldsTest{whole, sampled, joint}
}

// Attack is a mechanism for part C, on canaries that are drawn for it.
type Attack struct {
	Name     string
	Design   phase.Design
	Steps    int // of the mechanism, for phase.EveryStage
	Training func(canaries, steps int) (Training, error)
}

func (o Options) partC() (tests []test) {
	for _, t := range o.oneRuns() {
		tests = append(tests, t)
	}
	for _, w := range []wholeRunTest{{"default run's share/", o.WholeRun}, {"grouped run's share/", o.GroupedRun}} {
		if w.attack != nil {
			tests = append(tests, w)
		}
	}
	return tests
}

// oneRuns are the attacks on single mechanisms.
func (o Options) oneRuns() (tests []oneRun) {
	for _, a := range o.Attacks {
		tests = append(tests, a.test(o.Quick))
	}
	return tests
}

func (a Attack) test(quick bool) oneRun {
	t := oneRun{name: a.Name, training: a.Training, images: 1000, guesses: 600, sampleRate: 1, multiplier: 3, steps: 2, delta: 1e-6, alarm: oneRunAlarm}
	if quick {
		t.images, t.guesses, t.multiplier = 300, 200, 4
	}
	switch a.Design {
	case phase.FewCanaries:
		t.images, t.guesses = t.images/2, t.guesses/2
	case phase.Subsampled:
		t.sampleRate, t.steps = 0.75, 8
	case phase.EveryStage: // as private as two steps at a multiplier of 8
		t.images, t.guesses, t.steps, t.multiplier, t.everyStep = 128, 64, a.Steps, 8*math.Sqrt(float64(a.Steps)/2), true
	case phase.OneByOne:
		t.images, t.steps, t.guesses, t.multiplier, t.oneByOne = 160, 160, 80, 4, true
	}
	return t
}

// Text is the report for people.
func (r *Report) Text() string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "part\tstatistic\tfound\taccepted\tresult")
	for _, row := range r.Rows {
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", row.Part, row.Name, row.Found, row.Accept, verdict(row.Pass))
	}
	table.Flush()
	for _, a := range r.Alarms {
		fmt.Fprintf(&b, "part %s fails a right program with probability at most %.2g; it took %.1f s\n", a.Part, a.Rate, a.Seconds)
	}
	fmt.Fprintf(&b, "the audit %s\n", map[bool]string{true: "passes", false: "FAILS"}[r.Pass])
	return b.String()
}

func verdict(pass bool) string {
	if pass {
		return "pass"
	}
	return "FAIL"
}
