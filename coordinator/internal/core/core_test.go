package core

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// The transcripts show every effect of the core in a world that carries each
// of them out at once. Commands: new, joined, lost, failed, sum, stop, begin,
// crash (memory is lost), lost-cluster (all but the checkpoint is lost), hold (the next proposal of a kind is dropped, kept or
// crashed upon before its answer; a sample or noise is slow), answer (what was slow
// is there).
func TestTranscripts(t *testing.T) {
	datadriven.Walk(t, "testdata/transcripts", func(t *testing.T, path string) {
		var s *sim
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			if d.Cmd == "new" {
				steps, reserve, minimum, every := 2, 1, 1, 10
				d.MaybeScanArgs(t, "steps", &steps)
				d.MaybeScanArgs(t, "reserve", &reserve)
				d.MaybeScanArgs(t, "min", &minimum)
				d.MaybeScanArgs(t, "every", &every)
				cfg := Config{MinWorkers: minimum, MaxFailures: 3, CheckpointEvery: every}
				if d.HasArg("kinds") {
					cfg.Kinds = map[string]float64{"cpu": 1, "gpu": 4}
				}
				s = newSim(steps, reserve, cfg)
			}
			command(t, s, d)
			p := s.view().Phases[0]
			out := append(s.log, fmt.Sprintf("-- %d charges, %d commits\n", p.Charges, p.Commits))
			s.log = nil
			return strings.Join(out, "\n")
		})
	})
}

func command(t *testing.T, s *sim, d *datadriven.TestData) {
	args := d.CmdArgs
	name := func(i int) string { return args[i].Key }
	switch d.Cmd {
	case "new":
	case "begin":
		s.feed(Ledger{View: s.view()})
	case "joined":
		speed := 0.0
		d.MaybeScanArgs(t, "speed", &speed)
		kind := ""
		d.MaybeScanArgs(t, "kind", &kind)
		s.feed(Joined{name(0), kind, speed})
	case "lost":
		s.feed(Lost{name(0), "connection closed"})
	case "failed":
		generation := s.core.generation
		d.MaybeScanArgs(t, "generation", &generation)
		s.feed(Failed{name(0), generation, "cannot read an image"})
	case "sum":
		generation, count := s.core.generation, int64(10)
		d.MaybeScanArgs(t, "generation", &generation)
		d.MaybeScanArgs(t, "count", &count)
		s.feed(SumArrived{generation, count})
	case "stop":
		s.feed(Stop{})
	case "hold":
		s.hold = strings.TrimSpace(d.Input)
	case "lost-cluster": // it is restored from its newest checkpoint; so many charges may have followed
		charges := 0
		d.MaybeScanArgs(t, "charges", &charges)
		s.restore(charges)
	case "answer":
		s.feed(s.late)
	case "crash":
		s.restart()
	default:
		t.Fatalf("unknown command %s", d.Cmd)
	}
}
