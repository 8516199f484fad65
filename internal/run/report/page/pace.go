package page

import (
	"time"

	"github.com/dploda/dploda/internal/system/watch"
)

// pace tells a stage that has stalled from one that is slow. Progress is reported only when there
// is some, so a stalled stage's last report would show its speed for ever.
type pace struct {
	advanced time.Time // when the count last changed
	batch    int       // the largest advance at once
}

// A stage has stalled when its count is overdue by this factor, and for Every at least.
const overdue = 4

func (p *pace) see(before, now watch.Progress, at time.Time) {
	switch {
	case now.Stage != before.Stage:
		*p = pace{advanced: at}
	case now.Done != before.Done:
		p.advanced = at
		if before.Total > 0 { // else it may be where a resumed stage begins
			p.batch = max(p.batch, now.Done-before.Done)
		}
	}
}

// waiting goes by the smoothed time left, and so tells nothing of single steps.
func (p *pace) waiting(now watch.Progress, at time.Time) string {
	if now.Waiting != "" || now.Left <= 0 || now.Done >= now.Total {
		return now.Waiting
	}
	due := now.Left / time.Duration(now.Total-now.Done) * time.Duration(max(p.batch, 1))
	if at.Sub(p.advanced) <= max(Every, overdue*due) {
		return ""
	}
	return "no progress at the moment"
}
