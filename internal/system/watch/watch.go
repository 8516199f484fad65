// Package watch is how those who wait for a run are told of it.
package watch

import "time"

// Observer is told how a run goes on. Everything it is told may be shown to
// anybody: it is made of released values, public settings and the clock only.
// Its methods are called from one goroutine at a time.
type Observer interface {
	// Stage begins a stage; the one before it has ended.
	Stage(name string)
	// Progress reports the running stage.
	Progress(Progress)
	// Note is one sentence that a person should see.
	Note(text string)
}

// Progress is how far a stage has come.
type Progress struct {
	Stage       string  `json:"stage"`
	Done, Total int     `json:"-"`
	Unit        string  `json:"unit"` // what Done counts: "steps", "images", "epochs"
	Epsilon     float64 `json:"epsilon,omitempty"`
	Budget      float64 `json:"budget,omitempty"`
	// Loss is the released mean loss, smoothed; nil where none was released.
	Loss *float64 `json:"loss,omitempty"`
	// Rate is in images a second. For private training it is the nominal
	// batch over time, smoothed over at least 20 steps: the realised batch
	// size is private.
	Rate float64       `json:"rate,omitempty"`
	Left time.Duration `json:"-"`
	// Waiting is what a step waits for, or why it is computed again.
	Waiting string `json:"-"`
}

// Quiet is the Observer of who does not watch.
type Quiet struct{}

// Stage tells nobody.
func (Quiet) Stage(string) {}

// Progress tells nobody.
func (Quiet) Progress(Progress) {}

// Note tells nobody.
func (Quiet) Note(string) {}

// Meter estimates a stage's rate and the time left from the moments at which
// its counts were reported.
type Meter struct {
	now     func() time.Time
	last    time.Time
	perUnit float64 // smoothed seconds a unit
	done    int
}

// smoothing is the number of units over which a rate is averaged: no shorter,
// since the time of a single private step tells of its realised batch size.
const smoothing = 20

// NewMeter begins at done units.
func NewMeter(now func() time.Time, done int) *Meter {
	return &Meter{now: now, last: now(), done: done}
}

// Advance takes in how far a stage has come, and enters its rate, of so many images a
// unit, and the time left: nothing until smoothing units were seen.
func (m *Meter) Advance(p *Progress, images int) {
	if step := p.Done - m.done; step >= smoothing {
		t := m.now()
		latest := t.Sub(m.last).Seconds() / float64(step)
		if m.perUnit == 0 {
			m.perUnit = latest
		} else {
			m.perUnit = 0.7*m.perUnit + 0.3*latest
		}
		m.done, m.last = p.Done, t
	}
	if m.perUnit > 0 {
		p.Rate = float64(images) / m.perUnit
		p.Left = time.Duration(float64(p.Total-p.Done) * m.perUnit * float64(time.Second))
	}
}
