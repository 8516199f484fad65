package page

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/internal/testkit/browser"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

const anywhere = "127.0.0.1:0"

// openLocal serves the page of a run whose folder has the files.
func openLocal(t *testing.T, files map[string]string) *Local {
	t.Helper()
	folder := t.TempDir()
	for name, content := range files {
		path := filepath.Join(folder, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(content), 0o600))
	}
	l, err := Serve(anywhere, TrackRun(&config.RunSpec{Name: "tiny", Privacy: config.Privacy{Epsilon: 10, Delta: 1e-5}}, folder, false))
	must(t, err)
	return l
}

func (l *Local) watched() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waiting > 0
}

const someMetrics = `{"step":1,"phase":"finetune","epsilon_spent":1.25,"workers":2,"loss":0.5,"loss_smoothed":0.5,"clipped":1}
{"step":2,"phase":"finetune","epsilon_spent":1.5,"workers":2,"loss":0.4,"loss_smoothed":0.49,"clipped":0.9}
`

// TestARunInABrowser follows a run as a person does: from the printed address, whose token does
// not stay in sight, by its figures, to its report, which the page turns into at the end.
func TestARunInABrowser(t *testing.T) {
	tab := browser.Open(t)
	metrics := someMetrics
	for step := 3; step <= 10; step++ { // enough to tell a curve from its noise
		metrics += fmt.Sprintf(`{"step":%d,"phase_step":%[1]d,"epsilon_spent":1.5,"workers":2,"loss":0.49,"clipped":%d}`+"\n", step, step%2*6-2)
	}
	l := openLocal(t, map[string]string{"metrics.jsonl": metrics, "run.log": logged, "share/report.html": "<!DOCTYPE html><title>the report</title><p>done"})
	expired := make(chan time.Time)
	l.after = func(time.Duration) <-chan time.Time { return expired }
	hung := time.AfterFunc(5*time.Minute, func() { close(expired) })
	closed := false
	defer func() {
		if !closed {
			l.Close(Stopped)
		}
	}()
	l.Progress(watch.Progress{Stage: "finetune", Done: 2, Total: 8, Unit: "steps"})
	images, err := dataset.NewMemory(1, 2, 2, []string{"a", "b"}, make([]uint8, 12), []uint16{1, 0, 1})
	must(t, err)
	l.Drawn(images)

	tab.Visit(l.Address(), "document.getElementById('figures')")
	var address, from, text string
	tab.Eval("location.href", &address)
	tab.Eval("document.referrer", &from)
	tab.Eval("document.querySelector('main').innerText", &text)
	if strings.Contains(address+from, "token") {
		t.Errorf("the token is still to be seen: %s, from %q", address, from)
	}
	for _, want := range []string{"ε 1.50 of 10", "2 of 8 steps", "worker lost", "Samples", "Loss 0.490"} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("%q is not on the page: %s", want, text)
		}
	}
	if strings.Contains(text, "Clipped") {
		t.Errorf("a share between -2 and 4 is drawn: %s", text)
	}
	// What is shown changes without a click, and the keyboard's place stays.
	tab.Tabulate()
	var focus string
	if tab.Eval("document.activeElement.id", &focus); focus != "log-end" {
		t.Errorf("the tabulator key leads to %q", focus)
	}
	l.Progress(watch.Progress{Stage: "finetune", Done: 3, Total: 8, Unit: "steps"})
	l.steady.mu.Lock()
	l.steady.now = func() time.Time { return time.Now().Add(Every) }
	l.steady.mu.Unlock()
	var back bool
	tab.Eval("document.dispatchEvent(new Event('visibilitychange'))", &back) // as when a person comes back to the tab
	tab.Until("document.querySelector('#figures').innerText.includes('3')")
	if tab.Eval("document.activeElement.id", &focus); focus != "log-end" {
		t.Errorf("after a change the keyboard is at %q", focus)
	}
	for end := time.Now().Add(time.Minute); !l.watched(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the browser does not wait for the run's end")
		}
	}
	closed = true
	if l.Close(Complete); !hung.Stop() {
		t.Error("the run waited in vain for a browser that watched")
	}
	tab.Until("document.title === 'the report'")
}

// TestARunWithoutScripts: the same page, which the browser then asks for anew by itself.
func TestARunWithoutScripts(t *testing.T) {
	tab := browser.Open(t)
	l := openLocal(t, map[string]string{"metrics.jsonl": someMetrics})
	defer l.Close(Stopped)
	tab.Scripts(false)
	tab.Visit(l.Address(), "document.getElementById('figures')")
	var refresh string
	if tab.Eval("document.querySelector('meta[http-equiv=refresh]').content", &refresh); refresh != "10" {
		t.Errorf("without scripts the page is asked for anew after %q", refresh)
	}
}

// TestHowRunsEnd: the last page says that there is no report where there is none, and a run that
// nobody watches waits for nobody.
func TestHowRunsEnd(t *testing.T) {
	l := openLocal(t, map[string]string{"metrics.jsonl": someMetrics})
	l.after = func(time.Duration) <-chan time.Time {
		t.Error("the run waits for a browser")
		return time.After(0)
	}
	l.Close(Failed)
	for _, want := range []string{"state failed", "ended without its report", "ε 1.50"} {
		if !strings.Contains(string(l.last), want) {
			t.Errorf("the last page lacks %q: %s", want, l.last)
		}
	}
	if strings.Contains(string(l.last), "<script>") || strings.Contains(string(l.last), "refresh") {
		t.Error("the last page asks for more")
	}
}

// TestFiguresChangeSlowly: whoever asks often times no step.
func TestFiguresChangeSlowly(t *testing.T) {
	now, made := time.Unix(1e9, 0), 0
	s := NewSteady(func(string, time.Time) ([]byte, error) { made++; return []byte{byte(made)}, nil })
	s.now = func() time.Time { return now }
	for range 1000 {
		page, err := s.Get("")
		must(t, err)
		if want := byte(1 + now.Sub(time.Unix(1e9, 0))/Every); page[0] != want {
			t.Fatalf("after %v the page is number %d", now.Sub(time.Unix(1e9, 0)), page[0])
		}
		now = now.Add(Every / 100)
	}
	if _, err := s.Get("other"); err != nil || made != 11 || len(s.kept) > 2 {
		t.Errorf("%d pages were made, %d are kept", made, len(s.kept))
	}
}
