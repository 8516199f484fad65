package watch

import (
	"testing"
	"time"
)

// A rate is told after twenty units and then of twenty units or more: less would
// tell of the size of single batches.
func TestMeterTellsNothingOfSingleSteps(t *testing.T) {
	now := time.Unix(0, 0)
	m := NewMeter(func() time.Time { return now }, 7)
	told := map[float64]bool{}
	last, since := 0.0, 0
	for done := 8; done < 207; done++ {
		now = now.Add(time.Duration(1+done%5*done%3) * time.Second) // uneven
		p := Progress{Done: done}
		m.Advance(&p, 1)
		rate := p.Rate
		if done < 27 && rate != 0 {
			t.Fatalf("a rate after %d units", done-7)
		}
		since++
		if rate != last {
			if since < smoothing {
				t.Fatalf("a new rate %d units after the one before", since)
			}
			last, since = rate, 0
		}
		told[rate] = true
	}
	if len(told) < 5 {
		t.Errorf("%d rates in 200 units: the test sees nothing", len(told))
	}
}

func TestMeterIsRight(t *testing.T) {
	now := time.Unix(0, 0)
	m := NewMeter(func() time.Time { return now }, 0)
	for done := 5; done <= 100; done += 5 {
		now = now.Add(10 * time.Second)
		p := Progress{Done: done, Total: 100}
		m.Advance(&p, 8)
		if left := time.Duration(2*(100-done)) * time.Second; done >= smoothing && (p.Rate != 4 || p.Left != left) {
			t.Errorf("%v images a second and %v left, want 4 and %v", p.Rate, p.Left, left)
		}
	}
}
