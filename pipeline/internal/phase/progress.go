package phase

import (
	"context"
)

type progressKey struct{}

// WithProgress has a Prefetcher report 0 when a step begins, and then the share of the step's images that it
// has reached, from any goroutine. Exact shares tell the number of images, so they must not be shown.
func WithProgress(ctx context.Context, report func(share float64)) context.Context {
	return context.WithValue(ctx, progressKey{}, report)
}

func progressOf(ctx context.Context) func(share float64) {
	if report, ok := ctx.Value(progressKey{}).(func(float64)); ok {
		return report
	}
	return func(float64) {}
}
