package runner

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"testing"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/run/crew"
)

// pieceworkers do some pieces; then others take their place.
type pieceworkers struct {
	fleet.Measured
	mu    sync.Mutex
	does  int
	drawn []int // how often each image was
}

func (*pieceworkers) Kinds() []string                              { return nil }
func (*pieceworkers) Workers() []string                            { return []string{"w1"} }
func (*pieceworkers) Devices() map[string]string                   { return map[string]string{"w1": ""} }
func (*pieceworkers) Release(context.Context, fleet.Release) error { return nil }

func (w *pieceworkers) Replaced() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.does <= 0
}

func (w *pieceworkers) Do(_ context.Context, p fleet.Piece) (fleet.Result, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.does--; w.does <= 0 {
		return fleet.Result{}, errors.New("fleet: closed")
	}
	from, to := binary.LittleEndian.Uint64(p.Body), binary.LittleEndian.Uint64(p.Body[8:])
	for i := from; i < to; i++ {
		w.drawn[i]++
	}
	return fleet.Result{Body: make([]byte, 64*(to-from)), Worker: "w1"}, nil
}

// TestOthersTakeOverThePiecesThatAreLeft: each is done once. In a private run no time of the stage
// is known then: those who came have read all images in it.
func TestOthersTakeOverThePiecesThatAreLeft(t *testing.T) {
	for _, first := range []int{100, 3} { // the latter two pieces
		r := tinyRun(t)
		partial, err := parts.Open(t.TempDir())
		must(t, err)
		done := make([]int, 200)
		staff := []*pieceworkers{{does: first, drawn: done}, {does: 100, drawn: done}}
		workers := &workerPool{threads: 1, lanes: r.dev.Lanes()}
		workers.hired = &crew.Crew{Provide: func(uint64) (fleet.Fleet, error) {
			if staff[0].Replaced() {
				return staff[1], nil
			}
			return staff[0], nil
		}}
		times, m := samplingClock(r.workspace, workers), trained(t, r)
		d := &dispatcher{workers, partial, r.folder, r.obs}
		for range 2 { // the second time all are there
			_, _, err = d.draw(t.Context(), imageOrder{model: m, images: len(done)})
			must(t, err)
		}
		if times(); slices.Min(done) != 1 || slices.Max(done) != 1 {
			t.Errorf("the pieces were done %v times", done)
		}
		if took := staff[1].does < 100; took != (first < 100) || took == (r.timings.Known()[rundir.StageSample] > 0) {
			t.Errorf("others took over: %t; known times: %v", took, r.timings.Known())
		}
	}
}
