package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/vbauerster/mpb/v8"
	"github.com/vbauerster/mpb/v8/decor"
	"golang.org/x/term"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/privacy"
)

// newObserver chooses how a run is shown: JSON lines for machines, a progress
// bar on a terminal, plain lines elsewhere. The returned function ends it.
func newObserver(asJSON bool) (watch.Observer, func()) {
	switch {
	case asJSON:
		return &jsonLines{out: os.Stderr}, func() {}
	case term.IsTerminal(int(os.Stderr.Fd())):
		b := &bars{progress: mpb.New(mpb.WithOutput(os.Stderr), mpb.WithAutoRefresh())}
		return b, b.end
	default:
		return &plainLines{out: os.Stderr, now: time.Now}, func() {}
	}
}

// reading shows at a terminal, and nowhere else, which share of the images' files has been read:
// counts and times tell of private images. The observer is newObserver's.
func reading(observer watch.Observer) func(done, of int) {
	if h, ok := observer.(hinting); ok {
		observer = h.Observer
	}
	b, ok := observer.(*bars)
	if !ok {
		return nil
	}
	last := -1
	return func(done, of int) {
		if share := 100 * done / of; share != last {
			last = share
			b.draw(share, 100, fmt.Sprintf("%d %% of the files", share))
		}
	}
}

// readingAlone is reading for a command that does nothing else; end comes before it prints.
func readingAlone() (read func(done, of int), end func()) {
	observer, end := newObserver(false)
	if read = reading(observer); read != nil {
		observer.Stage("read the images")
	}
	return read, end
}

// describe is a progress report in words: "120/450 steps, ε 2.31 of 10, loss
// 0.123, 812 images/s, 40s left".
func describe(p watch.Progress) string {
	parts := []string{fmt.Sprintf("%d/%d %s", p.Done, p.Total, p.Unit)}
	if p.Budget > 0 {
		parts = append(parts, fmt.Sprintf("ε %s of %g", privacy.UpTo(2, p.Epsilon), p.Budget))
	}
	if p.Loss != nil {
		parts = append(parts, fmt.Sprintf("loss %.3f", *p.Loss))
	}
	if p.Rate > 0 {
		parts = append(parts, terminal.Rate(p.Rate)+" images/s")
	}
	if p.Left > 0 {
		parts = append(parts, fmt.Sprintf("%s left", p.Left.Round(time.Second)))
	}
	return strings.Join(parts, ", ")
}

// plainLines prints a line when a stage begins, at most one each five seconds
// while it runs, and one at its end.
type plainLines struct {
	out  io.Writer
	now  func() time.Time
	last time.Time
}

func (l *plainLines) Stage(name string) { fmt.Fprintf(l.out, "%s\n", name); l.last = l.now() }

func (l *plainLines) Note(text string) { fmt.Fprintf(l.out, "%s\n", text) }

func (l *plainLines) Progress(p watch.Progress) {
	if t := l.now(); t.Sub(l.last) >= 5*time.Second || p.Done == p.Total {
		fmt.Fprintf(l.out, "  %s: %s\n", p.Stage, describe(p))
		l.last = t
	}
}

// jsonLines prints one object a line.
type jsonLines struct{ out io.Writer }

func (l *jsonLines) write(v any) {
	line, err := json.Marshal(v)
	if err == nil {
		fmt.Fprintf(l.out, "%s\n", line)
	}
}

func (l *jsonLines) Stage(name string) { l.write(map[string]string{"event": "stage", "stage": name}) }
func (l *jsonLines) Note(text string)  { l.write(map[string]string{"event": "note", "text": text}) }
func (l *jsonLines) Progress(p watch.Progress) {
	l.write(struct {
		Event string `json:"event"`
		watch.Progress
		Done  int     `json:"done"`
		Total int     `json:"total"`
		Left  float64 `json:"left,omitempty"` // seconds
	}{"progress", p, p.Done, p.Total, p.Left.Seconds()})
}

// bars draws a bar for each stage that reports progress, and the name of another one
// while it lasts: thousands of photographs are read for minutes.
type bars struct {
	progress *mpb.Progress
	stage    string
	name     *mpb.Bar // of a stage that has reported none
	bar      *mpb.Bar
	text     *atomic.Pointer[string] // the running bar's: mpb's own goroutine draws it
}

// barWidth leaves room for a stage's name and a report in words.
const barWidth = 20

func (b *bars) Stage(name string) {
	b.finish()
	b.stage = strings.Replace(name, "train a classifier on", "train on", 1)
	b.name = b.progress.New(1, mpb.NopStyle(), mpb.PrependDecorators(decor.Name(b.stage)))
}

func (b *bars) Note(text string) { fmt.Fprintf(b.progress, "%s\n", text) }

func (b *bars) Progress(p watch.Progress) { b.draw(p.Done, p.Total, describe(p)) }

func (b *bars) draw(done, total int, words string) {
	if b.bar == nil {
		b.dropName()
		text := new(atomic.Pointer[string])
		text.Store(&words)
		b.text = text
		b.bar = b.progress.AddBar(int64(total), mpb.BarWidth(barWidth),
			mpb.PrependDecorators(decor.Name(b.stage, decor.WC{W: 34, C: decor.DindentRight})),
			mpb.AppendDecorators(decor.Any(func(decor.Statistics) string { return *text.Load() })))
	}
	b.text.Store(&words)
	b.bar.SetCurrent(int64(done))
}

// finish leaves the bar of a stage that did not come to its end where it is.
func (b *bars) finish() {
	b.dropName()
	if b.bar != nil {
		b.bar.Abort(false) // no effect on one that is full
		b.bar = nil
	}
}

func (b *bars) dropName() {
	if b.name != nil {
		b.name.Abort(true)
		b.name = nil
	}
}

func (b *bars) end() {
	b.finish()
	b.progress.Wait()
}

// observed shows the progress of work. If that is interrupted, it prints "stopped; " and what follows
// from that.
func (o output) observed(cmd *cobra.Command, stopped string, work func(watch.Observer) error) error {
	observer, end := newObserver(o.json)
	err := work(observer)
	end()
	if errors.Is(err, context.Canceled) {
		return sayStopped(cmd, stopped)
	}
	return err
}
