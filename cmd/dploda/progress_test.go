package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/vbauerster/mpb/v8"

	"github.com/dploda/dploda/internal/system/watch"
)

func TestDescribe(t *testing.T) {
	p := watch.Progress{Done: 120, Total: 450, Unit: "steps"}
	if got := describe(p); got != "120/450 steps" {
		t.Error(got)
	}
	loss := 0.12345
	p.Budget, p.Epsilon, p.Loss, p.Rate, p.Left = 10, 2.314, &loss, 811.7, 40200*time.Millisecond
	if got := describe(p); got != "120/450 steps, ε 2.32 of 10, loss 0.123, 812 images/s, 40s left" {
		t.Error(got)
	}
}

// twoStages is a short run as an observer is told of it.
func twoStages(o watch.Observer) {
	o.Stage("prototypes")
	o.Progress(watch.Progress{Stage: "prototypes", Done: 2, Total: 2, Unit: "rounds"})
	o.Stage("finetune")
	for done := range 4 {
		o.Progress(watch.Progress{Stage: "finetune", Done: done, Total: 8, Unit: "steps"})
	}
	o.Note("a worker left")
}

// TestBarsKeepTheirWords: the bar of an ended stage does not show the next
// one's figures, and one that was stopped does not look complete.
func TestBarsKeepTheirWords(t *testing.T) {
	var out bytes.Buffer
	b := &bars{progress: mpb.New(mpb.WithOutput(&out), mpb.WithWidth(100), mpb.WithAutoRefresh())}
	twoStages(b)
	b.end()
	last := map[string]string{}
	for line := range strings.SplitSeq(out.String(), "\n") {
		for _, stage := range []string{"prototypes", "finetune"} {
			if i := strings.Index(line, stage+" "); i >= 0 {
				last[stage] = strings.TrimSpace(line[i:])
			}
		}
	}
	if s := last["prototypes"]; !strings.HasSuffix(s, "2/2 rounds") || strings.Contains(s, "-") {
		t.Errorf("prototypes: %s", s)
	}
	if s := last["finetune"]; !strings.HasSuffix(s, "3/8 steps") || !strings.Contains(s, "-") {
		t.Errorf("finetune: %s", s)
	}
	if !strings.Contains(out.String(), "a worker left\n") {
		t.Error("the note is lost")
	}
}

// screen receives what is written to a terminal.
type screen chan string

func (s screen) Write(p []byte) (int, error) { s <- string(p); return len(p), nil }

// TestBarsNameSilentStages: a terminal is not blank while a stage lasts that reports no
// progress, and what the owner is told meanwhile goes where the bars know of it.
func TestBarsNameSilentStages(t *testing.T) {
	out := make(screen, 1000)
	b := &bars{progress: mpb.New(mpb.WithOutput(out), mpb.WithWidth(100), mpb.WithAutoRefresh())}
	defer b.end()
	wait := func(want string) {
		t.Helper()
		for late := time.After(20 * time.Second); ; {
			select {
			case text := <-out:
				if strings.Contains(text, want) {
					return
				}
			case <-late:
				t.Fatalf("%q is not shown", want)
			}
		}
	}
	b.Stage("read the images")
	wait("read the images")
	(&ownerNotes{observer: b, print: true}).tell("a.png is empty")
	wait("for the owner's eyes only: a.png is empty\n")
}

// TestJSONLinesCountSeconds: as 'dploda status --json' does.
func TestJSONLinesCountSeconds(t *testing.T) {
	var out bytes.Buffer
	(&jsonLines{out: &out}).Progress(watch.Progress{Stage: "finetune", Done: 3, Total: 8, Unit: "steps", Left: 40200 * time.Millisecond})
	if want := `{"event":"progress","stage":"finetune","unit":"steps","done":3,"total":8,"left":40.2}` + "\n"; out.String() != want {
		t.Errorf("got %s want %s", out.String(), want)
	}
}

// TestPlainLines: a line at a stage's begin, one each five seconds, one at its
// end.
func TestPlainLines(t *testing.T) {
	var out bytes.Buffer
	clock := time.Unix(0, 0)
	twoStages(&plainLines{out: &out, now: func() time.Time { clock = clock.Add(2 * time.Second); return clock }})
	want := `prototypes
  prototypes: 2/2 rounds
finetune
  finetune: 2/8 steps
a worker left
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

// TestReadingIsShownAtTerminalsAlone: how many images there are, and how long they take, is for
// nobody who reads logs; and a terminal shows their share, not their number.
func TestReadingIsShownAtTerminalsAlone(t *testing.T) {
	if reading(&plainLines{}) != nil || reading(&jsonLines{}) != nil {
		t.Error("what may be a log is told how many files were read")
	}
	var out bytes.Buffer
	b := &bars{progress: mpb.New(mpb.WithOutput(&out), mpb.WithWidth(100), mpb.WithAutoRefresh())}
	b.Stage("read the images")
	tell := reading(b)
	for done := range 307 {
		tell(done+1, 614)
	}
	b.end()
	if text := out.String(); !strings.Contains(text, "50 % of the files") || strings.Contains(text, "307") || strings.Contains(text, "614") {
		t.Errorf("the terminal shows\n%s", text)
	}
}
