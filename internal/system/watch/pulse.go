package watch

import "context"

type pulseKey struct{}

// WithPulse returns a context under which Pulse calls beat, from any goroutine. The number of beats
// reveals the size of a private batch, so beat must not count them.
func WithPulse(ctx context.Context, beat func()) context.Context {
	return context.WithValue(ctx, pulseKey{}, beat)
}

// Pulse says that a long computation still advances, and returns ctx.Err(). Call it between passes of
// a device: a worker whose task stops calling it counts as hung.
func Pulse(ctx context.Context) error {
	if beat, ok := ctx.Value(pulseKey{}).(func()); ok {
		beat()
	}
	return ctx.Err()
}
