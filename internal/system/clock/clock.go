// Package clock waits for time to pass. It imports nothing, so that every retry loop and heartbeat can share it.
package clock

import (
	"context"
	"time"
)

// Sleep waits for d. If ctx ends first, it returns ctx's error.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Aligned fires when the wall clock is next a multiple of period. Periodic messages of several
// processes then coalesce, and wake their receiver once.
func Aligned(period time.Duration) <-chan time.Time {
	now := time.Now()
	return time.After(period - now.Sub(now.Truncate(period)))
}
