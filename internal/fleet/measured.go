package fleet

import (
	"context"
	"time"
)

// Measured is a Fleet that tells its workers apart by device and speed.
type Measured interface {
	Fleet
	// Mixes reports whether workers may be of other kinds than those that the job names.
	Mixes() bool
	// Devices are the kinds of the workers that take pieces of work now, by their names.
	Devices() map[string]string
	// Lanes is the micro-batch of a kind of device; 0 if it is not known.
	Lanes(kind string) int
	// Benchmark has idle workers time a phase's work on public images, and returns examples a second
	// of those that could in time.
	Benchmark(ctx context.Context, phase string, workers []string) map[string]float64
	// Do is Work for a piece of which more is known. Its result is the same for workers of one kind.
	Do(ctx context.Context, p Piece) (Result, error)
}

// Piece is a piece of a phase's work.
type Piece struct {
	Phase string
	Body  []byte
	Size  int    // in a unit of the phase, to which a worker's time is proportional
	For   string // the worker that it was cut for; another one takes it that would end sooner
}

// Result is a piece's.
type Result struct {
	Body         []byte
	Worker, Kind string
	Took         time.Duration // the worker, without any wait for it
	SamplingOnly bool          // the worker is not trusted
}
