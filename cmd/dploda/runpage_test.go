package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/system/watch"
)

// notes is an observer that keeps notes.
type notes struct {
	watch.Quiet
	list []string
}

func (n *notes) Note(text string) { n.list = append(n.list, text) }

// TestTheOwnersWordsAreNotOnThePage: what is for the owner's eyes only is told at the terminal
// alone; all else in both places.
func TestTheOwnersWordsAreNotOnThePage(t *testing.T) {
	var terminal notes
	p := &runPage{Observer: &terminal, address: anyPage, tracker: page.TrackRun(&config.RunSpec{Name: "tiny"}, t.TempDir(), false), folder: t.TempDir()}
	var opts runner.RunOptions
	p.tell(&opts, &ownerNotes{observer: &terminal, print: true})
	p.Stage("read the images")
	defer p.end(nil)
	opts.Owner("the scan of Mr Smith is there twice")
	p.Note("a worker is gone")
	run, err := p.page.Look()
	if err != nil {
		t.Fatal(err)
	}
	if len(run.Notes) != 1 || run.Notes[0].Text != "a worker is gone" {
		t.Errorf("the page has the notes %q", run.Notes)
	}
	if told := strings.Join(terminal.list, "\n"); !strings.Contains(told, "Mr Smith") || !strings.Contains(told, "a worker is gone") {
		t.Errorf("the terminal has the notes %q", told)
	}
}

// TestWhereAPageIs: where the output may be kept, it does not hold what lets people in, and a run
// whose page cannot be served goes on.
func TestWhereAPageIs(t *testing.T) {
	open := func(address string) (*runPage, string) {
		var terminal notes
		p := &runPage{Observer: &terminal, address: address, tracker: page.TrackRun(&config.RunSpec{Name: "tiny"}, t.TempDir(), false), folder: t.TempDir()}
		p.Stage("read the images")
		p.Stage("finetune")
		if len(terminal.list) > 1 {
			t.Errorf("more than one word on the page: %q", terminal.list)
		}
		return p, strings.Join(terminal.list, "")
	}
	p, told := open(anyPage)
	file := filepath.Join(p.folder, "page.url")
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	address := strings.TrimSpace(string(content))
	if address != p.page.Address() || told != "" {
		t.Errorf("%s holds %q, and the output %q", file, address, told)
	}
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v may be read by others (%v)", info.Mode(), err)
	}
	taken := strings.TrimPrefix(address[:strings.Index(address, "/?")], "http://")
	if other, told := open(taken); other.page != nil || !strings.Contains(told, "this run has no page") {
		t.Errorf("the page of another run has the same port: %q", told)
	}
	if other, told := open(noPage); other.page != nil || told != "" {
		t.Errorf("a page that was switched off: %q", told)
	}
	p.end(nil)
	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Errorf("the address of a page that has ended is still there (%v)", err)
	}
	const shortcut = "[InternetShortcut]\n"
	if err := os.WriteFile(file, []byte(shortcut), 0o600); err != nil {
		t.Fatal(err)
	}
	p.address = anyPage
	p.open()
	p.end(nil)
	if content, err := os.ReadFile(file); string(content) != shortcut {
		t.Errorf("somebody else's file now holds %q (%v)", content, err)
	}
}
