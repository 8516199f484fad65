package bench

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/device"
)

// Rate takes a step once if it alone takes the time, else more than once, and passes errors on.
func TestRateTakesWholeSteps(t *testing.T) {
	runs := 0
	s := &device.Workload{Images: 3, Run: func(context.Context) error { runs++; return nil }}
	perSecond, busy, err := Rate(context.Background(), s, 1, 0)
	if err != nil || runs != 1 || !(perSecond > 0) || !(busy >= 0) {
		t.Errorf("%d runs, %v a second, busy %v, error %v", runs, perSecond, busy, err)
	}
	if _, _, err := Rate(context.Background(), s, 1, time.Millisecond); err != nil || runs < 3 {
		t.Errorf("%d runs, error %v: the first of short steps was counted alone", runs, err)
	}
	broken := errors.New("broken")
	s.Run = func(context.Context) error { return broken }
	if _, _, err := Rate(context.Background(), s, 1, 0); !errors.Is(err, broken) {
		t.Errorf("a failing step gives %v", err)
	}
}
