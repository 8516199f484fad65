package phase

import (
	"context"
	"runtime"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// A PostProcess makes a Fit's file in the place of Encode. It runs once, after all phases, and so may take longer than
// replicas wait for a step. It reads released values alone, and leaves the state as it is.
type PostProcess struct {
	// File has a pool compute what needs a device.
	File func(context.Context, Pool) ([]byte, error)
	// Piece is what the pool calls. On a worker, its Fit has the coordinator's state but no earlier learners.
	Piece func(ctx context.Context, dev device.Device, threads int, piece []byte) ([]byte, error)
}

// A Pool passes pieces of work to workers, which may be on other machines.
type Pool interface {
	// Size is how many pieces it can work on at once.
	Size() int
	// Do is called from several goroutines.
	Do(ctx context.Context, piece []byte) ([]byte, error)
}

// processor is the Pool of this machine's processor in float32, which gives the same bytes on every machine.
type processor struct{ *PostProcess }

func (processor) Size() int { return 1 }

func (p processor) Do(ctx context.Context, piece []byte) ([]byte, error) {
	const maxThreads = 4 // each may hold an encoder's activations, and a coordinator may have little memory
	return p.Piece(ctx, cpu.New(), min(runtime.GOMAXPROCS(0), maxThreads), piece)
}
