// Package trial takes several sites on one machine through a joint run, by the commands that their
// owners would type. Each site is a folder with its images, its config, its state and its run.
package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

// What a site's folder holds.
const (
	Images = "images"
	State  = "state"
	Out    = "run"
	spec   = "run.yaml"
)

// budget is the ε that each site states for its data domain.
const budget = "8"

// A Site is a folder of a Trial.
type Site struct {
	Name  string
	Size  int      // nominal
	Relay string   // the URL at which it reaches the relay
	Flags []string // more for 'sites host' or 'sites join'
}

// A Trial is one joint run. Its first site is the host.
type Trial struct {
	Program string // the absolute path of dploda
	Folder  string // absolute
	Sites   []Site
	Attr    *syscall.SysProcAttr // of its processes
	Say     func(line string)    // is told each command and what is worth seeing of it, from any goroutine
}

// Path returns the path of a file in a site's folder.
func (t *Trial) Path(s Site, parts ...string) string {
	return filepath.Join(t.Folder, s.Name, filepath.Join(parts...))
}

// Agreed returns the host's part of the agreement, or nil unless all sites have a config of the same run.
func (t *Trial) Agreed() (host *config.Sites) {
	for _, s := range slices.Backward(t.Sites) {
		text, _ := os.ReadFile(t.Path(s, spec)) // nothing is no config
		c, err := config.ParseRun(spec, text, nil)
		if err != nil || c.Sites == nil || host != nil && c.Sites.Run != host.Run {
			return nil
		}
		host = c.Sites
	}
	return host
}

var (
	invitation = regexp.MustCompile(`--invitation (\S+)`)
	code       = regexp.MustCompile(`^\s+code\s+(\S+)`)
)

// Agree has the sites propose and approve the run, unless they have. The relay must run.
func (t *Trial) Agree(ctx context.Context) error {
	if t.Agreed() == nil {
		if err := t.propose(ctx); err != nil {
			return err
		}
	}
	var heard string
	err := t.do(ctx, t.Sites[0], nil, func(line string) {
		if m := code.FindStringSubmatch(line); m != nil {
			heard = m[1]
		}
		t.show(line)
	}, "sites", "approve", spec, "--state", State)
	for _, s := range t.Sites {
		if err == nil {
			err = t.do(ctx, s, nil, nil, "sites", "approve", spec, heard, "--epsilon", budget, "--state", State)
		}
	}
	return err
}

func (t *Trial) propose(ctx context.Context) error {
	var token string
	invited := make(chan struct{})
	invite := sync.OnceFunc(func() { close(invited) })
	return t.atAll(ctx, func(ctx context.Context, s Site) error {
		args := append([]string{Images, "--site", s.Name, "--nominal-size", strconv.Itoa(s.Size), "--state", State, "--relay", s.Relay}, s.Flags...)
		args = append(args, "--skip-checks", "noise") // a trial is as small as it can be
		if disk.Exists(t.Path(s, spec)) {             // of a proposal that was interrupted
			args = append(args, "--force")
		}
		if s.Name == t.Sites[0].Name {
			return t.do(ctx, s, nil, func(line string) {
				if m := invitation.FindStringSubmatch(line); m != nil {
					token = m[1]
					invite()
				}
			}, slices.Concat([]string{"sites", "host"}, args, []string{"--sites", strconv.Itoa(len(t.Sites))})...)
		}
		select {
		case <-invited:
			return t.do(ctx, s, map[string]string{"DPLODA_INVITATION": token}, nil, append([]string{"sites", "join"}, args...)...)
		case <-ctx.Done():
			return nil
		}
	})
}

// RunArgs start or resume the run, in a site's folder.
func RunArgs() []string { return []string{"run", spec, "--state", State, "--out", Out} }

// Run carries the run out at all sites, and shows the host's progress.
func (t *Trial) Run(ctx context.Context) error {
	return t.atAll(ctx, func(ctx context.Context, s Site) error {
		var see func(string)
		if s.Name == t.Sites[0].Name {
			see = t.show
		}
		err := t.do(ctx, s, nil, see, RunArgs()...)
		if err == nil && !disk.Exists(t.Path(s, Out, "share", "report.json")) {
			err = fmt.Errorf("site %s was stopped", s.Name)
		}
		return err
	})
}

// WithRelay runs a relay for as long as do takes.
func (t *Trial) WithRelay(ctx context.Context, listen string, do func(context.Context) error) error {
	var relay sync.WaitGroup
	defer relay.Wait()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	listening := make(chan struct{})
	speaks := sync.OnceFunc(func() { close(listening) })
	relay.Go(func() {
		err := t.do(ctx, Site{}, nil, func(string) { speaks() }, "relay", "--listen", listen)
		fail(cmp.Or(err, errors.New("the relay was stopped")))
	})
	select {
	case <-listening:
		if err := do(ctx); ctx.Err() == nil {
			return err
		}
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// atAll returns the first error, which ends the other sites' work.
func (t *Trial) atAll(ctx context.Context, do func(context.Context, Site) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var all sync.WaitGroup
	for _, s := range t.Sites {
		all.Go(func() {
			if err := do(ctx, s); err != nil {
				fail(err)
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}
