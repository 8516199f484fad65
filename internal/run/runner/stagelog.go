package runner

import (
	"fmt"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/system/watch"
)

// stageLog is an Observer that also logs the wall time of each stage, and how far a long step has come.
type stageLog struct {
	watch.Observer
	log   *slog.Logger
	name  string
	began time.Time

	every  time.Duration // the least time between two reports on a step
	mu     sync.Mutex    // workers report too, and the Observer takes one call at a time
	told   time.Time     // when the step began, or was last reported
	tenths int           // how many tenths of the step were done then
}

// Stage implements watch.Observer.
func (s *stageLog) Stage(name string) {
	s.end()
	s.name, s.began = name, time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Observer.Stage(name)
}

// Progress implements watch.Observer.
func (s *stageLog) Progress(p watch.Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Observer.Progress(p)
}

// Note implements watch.Observer.
func (s *stageLog) Note(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Observer.Note(text)
}

// encodingEvery equals the interval of the live page's updates, so that the reports reveal nothing about the duration
// of a short step.
const encodingEvery = 10 * time.Second

// encoded receives the reports of phase.WithProgress, the share of a step that is done, and shows them in whole tenths.
func (s *stageLog) encoded(share float64, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if tenths := int(10 * share); share == 0 {
		s.told, s.tenths = now, -1
	} else if tenths > s.tenths && now.Sub(s.told) >= s.every {
		s.told, s.tenths = now, tenths
		note := fmt.Sprintf("encoding the images of this step: %d %%", 10*tenths)
		s.log.Info(note)
		s.Observer.Note(note)
	}
}

func (s *stageLog) end() {
	if s.name != "" {
		s.log.Info("stage ended", "stage", s.name, "seconds", math.Round(10*time.Since(s.began).Seconds())/10)
	}
	s.name = ""
}
