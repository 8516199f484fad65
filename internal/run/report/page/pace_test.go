package page

import (
	"strings"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/system/watch"
)

func TestAStalledStageHasNoSpeed(t *testing.T) {
	for _, c := range []struct {
		unit, silent time.Duration
		batch        int
		stalled      bool
	}{
		{time.Millisecond, 9 * time.Second, 1, false}, {time.Millisecond, 11 * time.Second, 1, true},
		{time.Minute, 3 * time.Minute, 1, false}, {time.Minute, 5 * time.Minute, 1, true},
		{time.Second, time.Minute, 32, false}, {time.Second, 3 * time.Minute, 32, true},
	} {
		var p pace
		var last watch.Progress
		begin := time.Now()
		for i := range 3 {
			now := watch.Progress{Stage: "finetune", Done: 500 + i*c.batch, Total: 1000, Rate: 123}
			now.Left = time.Duration(now.Total-now.Done) * c.unit
			p.see(last, now, begin)
			last = now
		}
		last.Waiting = p.waiting(last, begin.Add(c.silent))
		page, err := View{Run: &Run{State: Running, Budget: 1, Progress: last}}.HTML(begin)
		must(t, err)
		for _, words := range []string{"images/s", " left</p>"} {
			if strings.Contains(string(page), words) == c.stalled {
				t.Errorf("%+v: is %q shown? %v", c, words, c.stalled)
			}
		}
	}
}
