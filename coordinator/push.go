package coordinator

import (
	"context"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator/internal/driver"
)

// listen hands what a leader publishes for this phase to the goroutine that follows, until the
// returned function is called.
func (l *phaseLoop) listen() (stop func()) {
	ended, cancel := context.WithCancel(context.Background())
	pass := func(ctx context.Context, take func() ([]byte, error)) ([]byte, error) {
		p := driver.Push{Take: take, Answer: make(chan []byte, 1)}
		select {
		case l.Pushes <- p:
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-ended.Done():
			return nil, nil
		}
		select {
		case b := <-p.Answer:
			return b, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-ended.Done():
			return nil, nil
		}
	}
	stopSums := l.files.replicas.Handle(l.files.sumsPath, func(ctx context.Context, _ checkpoint.Ref, sections []checkpoint.Section) ([]byte, error) {
		take, err := l.phase.readPushed(sections)
		if err != nil {
			return nil, err
		}
		return pass(ctx, take)
	})
	stopCheckpoints := l.files.replicas.Handle(l.files.checkpointsPath, func(ctx context.Context, ref checkpoint.Ref, sections []checkpoint.Section) ([]byte, error) {
		return pass(ctx, func() ([]byte, error) {
			l.files.summarize(ref, sections)
			return l.takeCheckpoint()
		})
	})
	return func() {
		cancel()
		stopSums()
		stopCheckpoints()
	}
}

func (l *phaseLoop) takeCheckpoint() ([]byte, error) { return nil, l.phase.retain() }
