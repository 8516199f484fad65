package page

import (
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/watch"
)

// Tracker knows one run as a page shows it: from the run's folder, and from what it is told as
// the run's Observer. Its methods may be called from any goroutine.
type Tracker struct {
	folder string
	plan   []plannedStage

	mu       sync.Mutex
	run      Run // what is not in the folder
	pace     pace
	metrics  metrics
	classes  []string
	pictures [][]images.Image // by class
}

var _ watch.Observer = (*Tracker)(nil)

// How many samples are shown, and how large.
const (
	mostClasses = 20
	mostOfClass = 8
	mostPixels  = 64 // of a side
	mostNotes   = 5
)

// TrackRun follows the run of this config in a folder, which need not be there yet.
func TrackRun(spec *config.RunSpec, folder string, testMode bool) *Tracker {
	return &Tracker{
		folder: folder, plan: planStages(spec), metrics: metrics{path: filepath.Join(folder, rundir.MetricsFile)},
		run: Run{Name: spec.Name, State: Running, TestMode: testMode, Budget: spec.Privacy.Epsilon, Delta: spec.Privacy.Delta},
	}
}

// TrackPretraining follows one.
func TrackPretraining(spec *config.PretrainSpec, folder string) *Tracker {
	return &Tracker{folder: folder, run: Run{Name: spec.Name, State: Running, NoBudget: true}}
}

// TrackSampling follows a sampling from a released model.
func TrackSampling(name, folder string) *Tracker {
	return &Tracker{folder: folder, run: Run{Name: name, State: Running, NoBudget: true}}
}

// Stage implements watch.Observer.
func (t *Tracker) Stage(name string) { t.Progress(watch.Progress{Stage: name}) }

// Progress implements watch.Observer.
func (t *Tracker) Progress(p watch.Progress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pace.see(t.run.Progress, p, time.Now())
	if waited := terminal.Harmless(t.run.Progress.Waiting); p.Waiting != t.run.Progress.Waiting { // the note goes with its cause
		t.run.Notes = slices.DeleteFunc(t.run.Notes, func(note LogLine) bool { return note.Text == waited })
	}
	t.run.Progress = p
}

// Waiting is why the run stands still; empty while it advances.
func (t *Tracker) Waiting() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.pace.waiting(t.run.Progress, time.Now())
}

// Note implements watch.Observer.
func (t *Tracker) Note(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	text = terminal.Harmless(text)
	notes := slices.DeleteFunc(t.run.Notes, func(other LogLine) bool { return other.Text == text })
	notes = slices.Insert(notes, 0, LogLine{Time: time.Now().Format(time.TimeOnly), Text: text})
	t.run.Notes = notes[:min(len(notes), mostNotes)]
}

// Drawn takes some synthetic images in, as they come from the workers.
func (t *Tracker) Drawn(some dataset.Dataset) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.classes == nil {
		t.classes = some.Classes()
		t.pictures = make([][]images.Image, min(len(t.classes), mostClasses))
	}
	c, h, w := some.Shape()
	for i := range some.Len() {
		if k := some.Label(i); k < len(t.pictures) && len(t.pictures[k]) < mostOfClass {
			t.pictures[k] = append(t.pictures[k], images.Image{C: c, H: h, W: w, Pix: slices.Clone(some.Image(i))})
		}
	}
}

// Look is the run as it is now.
func (t *Tracker) Look() (*Run, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.run
	r.Progress.Waiting = t.pace.waiting(r.Progress, time.Now())
	r.Notes = slices.Clone(r.Notes)
	if t.metrics.path != "" {
		if err := t.metrics.read(); err != nil {
			return nil, err
		}
		last := t.metrics.last
		r.Points, r.Epsilon, r.Workers = t.metrics.points, last.Epsilon, last.Workers
		if now := r.Progress.Epsilon; now > 0 && (last.Epsilon == nil || now > *last.Epsilon) {
			r.Epsilon = &now // a step that is charged and not committed
		}
		r.Stages = t.stages()
	}
	for k, row := range t.pictures {
		if len(row) == 0 {
			continue
		}
		picture, err := images.Strip(row, mostPixels)
		if err != nil {
			return nil, err
		}
		r.Samples = append(r.Samples, Samples{t.classes[k], picture, len(row)})
	}
	return &r, nil
}
