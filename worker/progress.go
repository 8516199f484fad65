package worker

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/dploda/dploda/internal/system/watch"
)

// busyEvery is the number of heartbeats from one wire.Busy to the next.
const busyEvery = 10

// progress tells an item that is slow from one that hangs, by the time since its last watch.Pulse.
type progress struct {
	ctx      context.Context // the item's
	patience time.Duration
	began    time.Time
	last     atomic.Int64 // the time from began to the last pulse
}

func newProgress(ctx context.Context, patience time.Duration) *progress {
	p := &progress{patience: patience, began: time.Now()}
	p.ctx = watch.WithPulse(ctx, func() { p.last.Store(int64(time.Since(p.began))) })
	return p
}

// advancing reports whether the item has pulsed recently enough to be worth waiting for. It is false for a nil
// progress, which means that no item is computing.
func (p *progress) advancing() bool {
	if p == nil {
		return false
	}
	limit := p.patience
	if p.ctx.Err() != nil { // a cancelled item only delays the next one, so wait less for it
		limit = min(limit, hangTime)
	}
	return time.Since(p.began)-time.Duration(p.last.Load()) < limit
}
