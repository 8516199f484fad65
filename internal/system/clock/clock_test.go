package clock

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAligned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const period = 500 * time.Millisecond
		for _, late := range []time.Duration{0, 1, period / 3, period - 1} {
			last := time.Now() // a bubble begins at midnight
			time.Sleep(late)
			if got := (<-Aligned(period)).Sub(last); got != period {
				t.Errorf("asked %v late, it fired %v after the last time", late, got)
			}
		}
	})
}
