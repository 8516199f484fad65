package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"
)

// outcome is what a process tells its parent of each check, and the record of it.
type outcome struct {
	Check   string          `json:"check"`
	Seconds float64         `json:"seconds"`
	Error   string          `json:"error,omitempty"`
	Text    string          `json:"text,omitempty"`
	NotRun  bool            `json:"not_run,omitempty"` // for lack of what it needs
	Figures json.RawMessage `json:"figures,omitempty"`
}

// serve runs the checks of a stage from a position on and writes their outcomes. It ends
// early where the GPU is lost.
func serve(o *options, out io.Writer) error {
	go func() { // the parent's end closes the input
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(1)
	}()
	name, position, _ := strings.Cut(o.child, ":")
	from, err := strconv.Atoi(position)
	at := slices.IndexFunc(stages, func(s stage) bool { return s.name == name })
	if err != nil || at < 0 {
		return fmt.Errorf("--child is not for people")
	}
	checks := stages[at].checks(o)
	s, err := newTestbed(o)
	if err != nil {
		return err
	}
	results := json.NewEncoder(out)
	for _, c := range checks[from:] {
		r := c.do(s)
		if err := results.Encode(r); err != nil {
			return err
		}
		if r.Error != "" && !s.alive() {
			return errors.New("the GPU is lost to this process")
		}
		runtime.GC() // frees the GPU's memory, too
	}
	return nil
}

// errNotRun is a check's that lacks what it needs, which is no failure.
var errNotRun = errors.New("not run")

// do runs a check. JSON has no NaN, which a GPU that computes wrongly gives: such figures
// fail the check and are left out.
func (c check) do(s *testbed) outcome {
	began := time.Now()
	figures, text, failure := c.run(s)
	r := outcome{Check: c.name, Seconds: time.Since(began).Seconds(), Text: text}
	if failure == errNotRun {
		r.NotRun = true
		return r
	}
	if figures != nil {
		var err error
		r.Figures, err = json.Marshal(figures)
		failure = cmp.Or(failure, err)
	}
	if failure != nil {
		r.Error = failure.Error()
	}
	return r
}

// document is the record of everything.
type document struct {
	Schema  int           `json:"schema"`           // 1
	Commit  string        `json:"commit,omitempty"` // that the binary was built from, if go knew it
	Began   time.Time     `json:"began"`
	Seconds float64       `json:"seconds"`
	Args    []string      `json:"args"`
	Go      string        `json:"go"`
	Passed  bool          `json:"passed"` // so far
	Stages  []stageRecord `json:"stages"`
}

type stageRecord struct {
	Name    string    `json:"stage"`
	Seconds float64   `json:"seconds"`
	Failed  int       `json:"failed"`
	NotRun  []string  `json:"not_run,omitempty"` // the time was up, or they lack what they need
	Checks  []outcome `json:"checks"`
}

func (r *stageRecord) passed() (n int) {
	for _, c := range r.Checks {
		if c.Error == "" && !c.NotRun {
			n++
		}
	}
	return n
}

// parent starts the processes and tells people.
type parent struct {
	*options
	program  string
	args     []string
	out      io.Writer
	document document
	spoke    time.Time
}

func newParent(program string, args []string, o *options, out io.Writer) *parent {
	p := &parent{options: o, program: program, args: args, out: out, document: document{Schema: 1, Began: time.Now(), Args: args, Go: runtime.Version(), Passed: true}}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				p.document.Commit = s.Value
			}
		}
	}
	return p
}

// say prints lines with the time so far.
func (p *parent) say(format string, args ...any) {
	p.spoke = time.Now()
	indent := fmt.Sprintf("%6.1fs  ", time.Since(p.document.Began).Seconds())
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		fmt.Fprintf(p.out, "%s%s\n", indent, line)
		indent = strings.Repeat(" ", len(indent))
	}
}

func (p *parent) run(ctx context.Context) error {
	for _, s := range p.stages {
		r := p.stage(ctx, s)
		if s.must && len(r.Checks) < len(s.checks(p.options)) || ctx.Err() != nil {
			p.document.Passed = false
		}
		if err := p.save(); err != nil {
			return err
		}
		if ctx.Err() != nil || s.name == "find" && r.Failed == len(r.Checks) {
			break // the rest has nothing to run on
		}
	}
	p.summary()
	if !p.document.Passed {
		return errors.New("not all is well")
	}
	return nil
}

// summary has a line for each stage.
func (p *parent) summary() {
	fmt.Fprintf(p.out, "\n%-12s %7s %7s %8s %8s\n", "stage", "passed", "failed", "not run", "seconds")
	for _, r := range p.document.Stages {
		fmt.Fprintf(p.out, "%-12s %7d %7d %8d %8.1f\n", r.Name, r.passed(), r.Failed, len(r.NotRun), r.Seconds)
	}
}

// save writes the record whole or not at all.
func (p *parent) save() error {
	if p.json == "" {
		return nil
	}
	p.document.Seconds = time.Since(p.document.Began).Seconds()
	content, err := json.MarshalIndent(p.document, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(p.json+".new", append(content, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(p.json+".new", p.json)
}

// stage runs all checks of a stage for which there is time, and returns its part of the
// record.
func (p *parent) stage(ctx context.Context, s stage) *stageRecord {
	p.say("%s: %s", s.name, s.about)
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, s.limit)
	defer cancel()
	checks := s.checks(p.options)
	p.document.Stages = append(p.document.Stages, stageRecord{Name: s.name})
	r := &p.document.Stages[len(p.document.Stages)-1]
	for len(r.Checks) < len(checks) && ctx.Err() == nil {
		before := len(r.Checks)
		failure := p.process(ctx, s, len(checks), r)
		// What ended the process is the failure of the check that it was at, unless that
		// had one of its own: then the process ended because the GPU was lost.
		if lost := len(r.Checks) > before && r.Checks[len(r.Checks)-1].Error != ""; failure != nil && !lost && ctx.Err() == nil && len(r.Checks) < len(checks) {
			p.add(r, outcome{Check: checks[len(r.Checks)].name, Error: failure.Error()}, len(checks))
		}
	}
	for _, c := range checks[len(r.Checks):] {
		r.NotRun = append(r.NotRun, c.name)
	}
	r.Seconds = time.Since(began).Seconds()
	p.say("%s: %d of %d passed", s.name, r.passed(), len(checks))
	return r
}

// add tells of a check what is worth it.
func (p *parent) add(r *stageRecord, o outcome, of int) {
	r.Checks = append(r.Checks, o)
	if o.Text != "" {
		p.say("  %s", strings.ReplaceAll(o.Text, "\n", "\n  "))
	}
	if o.NotRun {
		r.NotRun = append(r.NotRun, o.Check)
	}
	if o.Error != "" {
		r.Failed++
		p.document.Passed = false
		p.say("  FAILED %s: %s", o.Check, o.Error)
	}
	if time.Since(p.spoke) > 10*time.Second {
		p.say("  %d of %d, %d failed", len(r.Checks), of, r.Failed)
	}
	_ = p.save() // behind the stage, run says why it fails
}

// process runs the checks that are left until its end, or until one hangs.
func (p *parent) process(ctx context.Context, s stage, checks int, r *stageRecord) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, p.program, append(slices.Clone(p.args), fmt.Sprintf("--child=%s:%d", s.name, len(r.Checks)))...)
	var said bytes.Buffer
	cmd.Stderr = &said
	cmd.WaitDelay = time.Second
	if _, err := cmd.StdinPipe(); err != nil { // open as long as this process lives
		return err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	hung := time.AfterFunc(s.each, cancel)
	lines := bufio.NewReader(stdout)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			break
		}
		var o outcome
		if json.Unmarshal(line, &o) != nil {
			continue // the driver's own words
		}
		hung.Reset(s.each)
		p.add(r, o, checks)
	}
	inTime := hung.Stop()
	err = cmd.Wait()
	if !inTime {
		return fmt.Errorf("no end after %v", s.each)
	}
	if err != nil {
		return fmt.Errorf("%s (%w)", lastWords(said.String()), err)
	}
	return nil
}

// lastWords are the first lines of a panic, or the last of anything else.
func lastWords(said string) string {
	const most = 6
	lines := strings.Split(strings.TrimSpace(said), "\n")
	for i, l := range lines {
		if strings.HasPrefix(l, "panic: ") || strings.HasPrefix(l, "fatal error: ") {
			return strings.Join(lines[i:min(len(lines), i+most)], "\n")
		}
	}
	return strings.TrimPrefix(strings.Join(lines[max(0, len(lines)-most):], "\n"), "gpucheck: ")
}
