package natsfleet

import (
	"context"
	"math"
	"strconv"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/network/wire"
)

var _ fleet.Measured = (*Fleet)(nil)

// Mixes implements fleet.Measured.
func (f *Fleet) Mixes() bool { return f.o.Mixes }

// Lanes implements fleet.Measured.
func (f *Fleet) Lanes(kind string) int {
	if f.o.Lanes == nil {
		return 0
	}
	return f.o.Lanes(kind)
}

// Devices implements fleet.Measured.
func (f *Fleet) Devices() map[string]string {
	f.mu.Lock()
	defer f.mu.Unlock()
	kinds := map[string]string{}
	for name, m := range f.members {
		if m.ready() {
			kinds[name] = m.kind
		}
	}
	return kinds
}

// benchmark is one that a member was asked for.
type benchmark struct {
	member *member
	id     uint64 // as of a piece of work
	speed  float64
	done   chan struct{}
}

// Benchmark implements fleet.Measured.
func (f *Fleet) Benchmark(ctx context.Context, phase string, workers []string) map[string]float64 {
	ctx, cancel := context.WithTimeout(ctx, f.o.StallTimeout/2) // the next release must find the workers free
	defer cancel()
	asked := f.askForBenchmarks(phase, workers)
	for _, b := range asked {
		select {
		case <-b.done:
		case <-b.member.gone:
		case <-f.stop:
		case <-ctx.Done():
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	speeds := map[string]float64{}
	for _, b := range asked {
		m := b.member
		if b.speed > 0 && !math.IsInf(b.speed, 0) {
			speeds[m.name] = b.speed
		}
		if m.benchmark != nil && !f.closed && f.members[m.name] == m {
			f.tell(m, &wire.WorkAbort{Term: f.o.Term, ID: b.id})
		}
		m.benchmark = nil
	}
	return speeds
}

func (f *Fleet) askForBenchmarks(phase string, workers []string) (asked []*benchmark) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, name := range workers {
		if m := f.members[name]; m != nil && m.joined && !m.peer.SamplingOnly && f.usable() == nil {
			f.works.last++
			m.benchmark = &benchmark{member: m, id: f.works.last, done: make(chan struct{})}
			asked = append(asked, m.benchmark)
			f.tell(m, &wire.Work{Term: f.o.Term, ID: m.benchmark.id, Phase: wire.BenchmarkPhase, Body: []byte(phase)})
		}
	}
	return asked
}

// benchmarked takes in a result if it is that of the member's benchmark.
func (m *member) benchmarked(r *wire.Result) bool {
	b := m.benchmark
	if b == nil || b.id != r.ID {
		return false
	}
	b.speed, _ = strconv.ParseFloat(string(r.Body), 64) // 0 if it failed
	m.benchmark = nil
	close(b.done)
	return true
}
