package natsfleet_test

import (
	"testing"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/worker"
)

const largeRelease = 10 * wire.PartSize

// traffic returns a function that tells how many bytes have passed the bus since its last call.
func (s *site) traffic() func() int {
	s.t.Helper()
	conn, err := s.server.Connect("tap")
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(conn.Close)
	all, err := conn.SubscribeSync(">")
	if err != nil {
		s.t.Fatal(err)
	}
	told := 0
	return func() int {
		if err := conn.Flush(); err != nil {
			s.t.Fatal(err)
		}
		_, bytes, _ := all.Pending()
		defer func() { told = bytes }()
		return bytes - told
	}
}

// step releases large parameters, and checks the sum that the named workers compute from them.
func (s *site) step(gen uint64, names ...string) {
	s.t.Helper()
	s.release("first", 77, uint32(gen), largeRelease)
	s.start(gen, assignment, deal(ids, names...))
	s.sum(gen, expected(uint32(gen), assignment, ids))
}

func TestAWorkerBesideItsFleetPassesTheVectorsInMemory(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	traffic := s.traffic()
	s.run(s.options(worker.InProcess(s.server.Server, s.credentials("a")).Beside(s.fleet)))
	next[fleet.Joined](s)
	s.step(1, "a") // in which the fleet learns where the worker is
	traffic()
	s.step(2, "a")
	if n := traffic(); n > wire.ChunkSize {
		t.Errorf("%d bytes of a step have passed the bus", n)
	}

	s.join("b") // it needs the release that was only announced, and its digest
	s.start(3, assignment, deal(ids, "a", "b"))
	s.sum(3, expected(2, assignment, ids))
	traffic()
	s.step(4, "a", "b")
	if n := traffic(); n < largeRelease {
		t.Errorf("only %d bytes have passed the bus, with a worker that has no shortcut", n)
	}
}

// A coordinator that does not lead has a worker too.
func TestAWorkerBesideAnotherFleetUsesTheBus(t *testing.T) {
	t.Parallel()
	s, other := newSite(t, nil), newSite(t, func(o *natsfleet.Options) { o.Run = [16]byte{2} })
	other.join("a") // a namesake in another session
	other.release("first", 77, 99, largeRelease)
	s.run(s.options(worker.InProcess(s.server.Server, s.credentials("a")).Beside(other.fleet)))
	next[fleet.Joined](s)
	s.step(1, "a")
	s.step(2, "a")
}
