package phase

import (
	"context"
	"runtime"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
)

// A PostProcess makes a Fit's file instead of Encode. It runs once, after all phases, so the replicas' time limit for a
// step does not apply. It reads only released values, and does not change the Fit's state.
type PostProcess struct {
	// File returns the file. It passes the work that needs a device to the Pool, in pieces.
	File func(context.Context, Pool) ([]byte, error)
	// Piece computes one of those pieces. On a worker, the Fit has the coordinator's state but no earlier learners.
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
