package pipeline

import (
	"log/slog"
	"math"
	"time"

	"github.com/dploda/dploda/pipeline/watch"
)

// stageLog is an Observer that also logs the wall time of each stage.
type stageLog struct {
	watch.Observer
	log   *slog.Logger
	name  string
	began time.Time
}

// Stage implements watch.Observer.
func (s *stageLog) Stage(name string) {
	s.end()
	s.name, s.began = name, time.Now()
	s.Observer.Stage(name)
}

func (s *stageLog) end() {
	if s.name != "" {
		s.log.Info("stage ended", "stage", s.name, "seconds", math.Round(10*time.Since(s.began).Seconds())/10)
	}
	s.name = ""
}
