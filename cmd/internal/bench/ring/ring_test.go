package ring

import (
	"context"
	"io"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// TestEveryWaySumsRight: rounds check their own sums, so that a way which leaves
// something out cannot look fast.
func TestEveryWaySumsRight(t *testing.T) {
	for name, process := range map[string]func(context.Context) (Process, error){"here": nil, "through pipes": piped} {
		t.Run(name, func(t *testing.T) {
			d, err := Measure(t.Context(), Options{Ranks: []int{2, 3}, Megabytes: []int{1}, Repeat: 1, Process: process})
			if err != nil {
				t.Fatal(err)
			}
			if len(d.Rows) != 2*len(ways) || len(d.Goals) != 2*2 || d.Processes != (process != nil) {
				t.Errorf("%d rows, %d goals, processes %v", len(d.Rows), len(d.Goals), d.Processes)
			}
			for _, r := range d.Rows {
				if r.Seconds <= 0 || r.OverTCP <= 0 || r.Rate <= 0 || len(r.Rounds) != 1 || r.Bytes != 1_000_000 {
					t.Errorf("%+v", r)
				}
			}
			text := d.Text()
			for _, w := range ways {
				if !strings.Contains(text, w.Way) || !strings.Contains(text, w.Link) {
					t.Errorf("the table lacks %v", w)
				}
			}
		})
	}
}

// piped is a rank that is served in this process, but spoken to as if it were
// not.
func piped(ctx context.Context) (Process, error) {
	in, to := io.Pipe()
	from, out := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := Serve(ctx, in, out)
		_ = out.Close()
		done <- err
		close(done) // Close may be called twice
	}()
	return Process{To: to, From: from, Close: func() error {
		_ = to.Close()
		return <-done
	}}, nil
}

func TestARankThatEndsIsNamed(t *testing.T) {
	dead := func(ctx context.Context) (Process, error) {
		p, err := piped(ctx)
		if err != nil {
			return p, err
		}
		return p, p.Close()
	}
	_, err := Measure(t.Context(), Options{Ranks: []int{2}, Megabytes: []int{1}, Repeat: 1, Process: dead})
	if err == nil || !strings.Contains(err.Error(), "the rank's process ended") {
		t.Errorf("got %v", err)
	}
}
