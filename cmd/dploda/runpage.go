package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/network/loopback"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
)

// Where a run's page is, unless somebody says otherwise, and what switches it off.
const (
	anyPage = "127.0.0.1:0"
	noPage  = "off"
)

// pageAddress is the content of page.url, which is in the run's folder while the page is served and nobody is at a terminal.
var pageAddress = regexp.MustCompile(`^http://\S+/\?token=\S+\n$`)

// registerPage is the flag of commands that serve a page.
func registerPage(cmd *cobra.Command, to *string) {
	cmd.Flags().StringVar(to, "page", cmp.Or(os.Getenv("DPLODA_PAGE"), anyPage), "127.0.0.1:PORT of the run's page, port 0 for any free one, or off (default $DPLODA_PAGE)")
}

// checkPage refuses what is no address for a page.
func checkPage(address string) error {
	if address == noPage {
		return nil
	}
	if err := loopback.Check(address); err != nil {
		return fmt.Errorf("--page: %w, or %s", err, noPage)
	}
	return nil
}

// runPage shows a run to those who watch the terminal and, from its first stage on, on a page.
type runPage struct {
	watch.Observer // the terminal's
	address        string
	tracker        *page.Tracker
	folder         string
	atTerminal     bool        // and not where output is kept
	page           *page.Local // nil while there is none
	file           string      // that has its address
}

func newRunPage(terminal watch.Observer, address, folder string, tracker *page.Tracker) *runPage {
	return &runPage{Observer: terminal, address: address, folder: folder, tracker: tracker, atTerminal: term.IsTerminal(int(os.Stderr.Fd()))}
}

// tell has the run tell of itself. What only the owner of the images may read bypasses the page.
func (p *runPage) tell(opts *runner.RunOptions, notes *ownerNotes) {
	opts.Owner, opts.Read = notes.tell, reading(p.Observer)
	opts.Drawn = p.drawn
	opts.Spent = func(view ledger.View) {
		if p.page != nil {
			p.page.Spent(view)
		}
	}
}

func (p *runPage) drawn(some dataset.Dataset) {
	if p.page != nil {
		p.page.Drawn(some)
	}
}

// Stage implements watch.Observer.
func (p *runPage) Stage(name string) {
	if p.address != noPage {
		p.open()
	}
	p.Observer.Stage(name)
	if p.page != nil {
		p.page.Stage(name)
	}
}

// Progress implements watch.Observer.
func (p *runPage) Progress(now watch.Progress) {
	p.Observer.Progress(now)
	if p.page != nil {
		p.page.Progress(now)
	}
}

// Note implements watch.Observer.
func (p *runPage) Note(text string) {
	p.Observer.Note(text)
	if p.page != nil {
		p.page.Note(text)
	}
}

// open serves the page and says where. A run goes on without one. Whoever has the address may
// look: it is printed at a terminal; where the output may be kept it is in a file of the owner's
// instead, and nothing is printed, for scripts read what is.
func (p *runPage) open() {
	address := p.address
	p.address = noPage // one attempt
	opened, err := page.Serve(address, p.tracker)
	if err != nil {
		p.Observer.Note(fmt.Sprintf("this run has no page: %v (--page gives it another address, or %s)", err, noPage))
		return
	}
	p.page = opened
	if p.atTerminal {
		p.Observer.Note("watch it at " + opened.Address())
		return
	}
	p.file = disk.Vacant(filepath.Join(p.folder, "page"), ".url", pageAddress.Match)
	if err := disk.Replace(p.file, []byte(opened.Address()+"\n"), 0o600); err != nil {
		p.close(page.Stopped) // nobody could know where it is
	}
}

// end ends the page with the run.
func (p *runPage) end(err error) {
	switch {
	case p.page == nil:
	case err == nil:
		p.close(page.Complete)
	case errors.Is(err, context.Canceled):
		p.close(page.Stopped)
	default:
		p.close(page.Failed)
	}
}

func (p *runPage) close(state string) {
	p.page.Close(state)
	p.page = nil
	if p.file != "" {
		_ = os.Remove(p.file) // it leads nowhere any more
	}
}
