package natsfleet_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/worker"
)

// TestAWorkerComputesOnTheKindThatIsTaken: the best of its offers that the fleet wants.
func TestAWorkerComputesOnTheKindThatIsTaken(t *testing.T) {
	t.Parallel()
	offered := []string{"best", "better", kind}
	for wanted, want := range map[string]string{kind: kind, "better": "better", "better best": "best", "other": ""} {
		s := newSite(t, func(o *natsfleet.Options) { o.Kinds = strings.Fields(wanted) })
		prepared := make(chan string, len(offered))
		on := func(kind string) func([]byte) (map[string]worker.Task, error) {
			return func(job []byte) (map[string]worker.Task, error) {
				prepared <- kind
				return newToys(nil)(job)
			}
		}
		o := s.options(worker.InProcess(s.server.Server, s.credentials("a")))
		o.NewTasks, o.Better = on(kind), []worker.Offer{{Kind: "best", NewTasks: on("best")}, {Kind: "better", NewTasks: on("better")}}
		a := s.run(o)
		if want == "" {
			if err := <-a.result; !worker.InVain(err) || !strings.Contains(err.Error(), "computes on other, the worker on best or better or toy") {
				t.Errorf("the worker ended with %v", err)
			}
		} else if e, on := next[fleet.Joined](s), <-prepared; e.Kind != want || on != want {
			t.Errorf("of %s the fleet counts on %s, and the worker computes on %s", wanted, e.Kind, on)
		}
		if m := s.fleet.Members(); len(m) != 1 || !slices.Equal(m[0].Kinds(), offered) {
			t.Errorf("the members are %+v", m)
		}
	}
}
