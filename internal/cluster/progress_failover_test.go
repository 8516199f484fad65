package cluster

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// gatedLog holds a job where it logs that a stage begins, until that stage's gate is closed.
type gatedLog struct {
	slog.Handler
	gates   map[string]chan struct{}
	stopped <-chan struct{}
}

func (g gatedLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	g.Handler = g.Handler.WithAttrs(attrs)
	return g
}

func (g gatedLog) Handle(ctx context.Context, r slog.Record) error {
	for attr := range r.Attrs {
		if gate := g.gates[attr.Value.String()]; gate != nil && r.Message == "stage" {
			select {
			case <-gate:
			case <-g.stopped:
			}
		}
	}
	return g.Handler.Handle(ctx, r)
}

// TestProgressNeverStepsBack while leaders are stopped and started again, in private steps and after them.
func TestProgressNeverStepsBack(t *testing.T) {
	testtier.Need(t, "stops two leaders")
	t.Parallel()
	moments := []struct {
		reached func(api.Progress) bool
		before  string // the stage at which the job waits for the stop
	}{
		{func(p api.Progress) bool { return p.Stage == "finetune" && p.Done > 5 }, "sample synthetic images"},
		{func(p api.Progress) bool { return p.Order >= 1000 }, "write the images"},
	}
	gates := map[string]chan struct{}{moments[0].before: make(chan struct{}), moments[1].before: make(chan struct{})}
	s := newTestSite(t)
	running, options, shown := map[string]*process{}, map[string]CoordinatorOptions{}, map[string]api.Progress{}
	start := func(name string) {
		o := options[name]
		running[name] = s.start(func(ctx context.Context, log *slog.Logger) error {
			return serveWith(o)(ctx, slog.New(gatedLog{log.Handler(), gates, ctx.Done()}))
		})
	}
	for _, name := range []string{"c1", "c2", "c3"} {
		options[name] = s.coordinatorOptions(name)
		start(name)
	}
	s.eventually("all have joined", func() bool { return len(s.leaderStatus().Bus) == 3 })
	s.worker("w1", "")
	j, client := s.submit(s.images(20), absolute(t, testBase), 40), s.operatorClient()
	askAll := func() {
		for name, o := range options {
			var st api.Status
			if answer, err := client.Get("https://" + o.Listen + "/v1/status?here"); err == nil {
				_ = json.NewDecoder(answer.Body).Decode(&st) // one that is starting shows nothing
				answer.Body.Close()
			}
			if st.Job == nil {
				continue
			}
			if last := shown[name]; st.Job.Behind(last) || st.Job.Epsilon < last.Epsilon {
				t.Errorf("%s: %+v follows %+v", name, *st.Job, last)
			}
			shown[name] = *st.Job
		}
	}
	for _, m := range moments {
		s.eventually("all show the leader's progress", func() bool {
			s.leaderStatus() // a leader shares what it is asked for
			askAll()
			return m.reached(shown["c1"]) && m.reached(shown["c2"]) && m.reached(shown["c3"])
		})
		leader := s.leaderStatus().Leader
		running[leader].stop()
		delete(shown, leader)
		start(leader)
		s.eventually("it is back", func() bool { askAll(); return shown[leader].Job == j.Job })
		close(gates[m.before])
	}
	s.eventually("the job ends", func() bool { askAll(); return s.job(j.Job).State.Ended() })
	if done := s.job(j.Job); done.State != jobs.Completed || !strings.Contains(done.Text, "accuracy") {
		t.Errorf("the job is %s: %s", done.State, done.Text)
	}
}
