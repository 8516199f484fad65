package runner

import (
	"testing"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/task"
	"github.com/dploda/dploda/internal/wire"
)

type screeningReplica struct {
	crew.Replica
	why func(string, wire.Program) string
}

func (r *screeningReplica) KeepOut(why func(string, wire.Program) string) { r.why = why }

func TestGPUsWithOtherEncoderBitsNeverMeet(t *testing.T) {
	const changed = "cuda-sm90a-bf16-256"
	for _, encoder := range []string{"", "hf:facebook/dinov2-small"} {
		spec, replica := &config.RunSpec{Guide: &config.Guide{Encoder: encoder}}, new(screeningReplica)
		r := &run{Plan: &runplan.Plan{}}
		r.Spec, r.opts.Replica = spec, replica
		r.screenGPUs()
		for _, kind := range []string{changed, "cuda-sm90-f32-256", "cpu-bf16-2", "cpu-f32-4"} {
			differs := kind == changed && encoder != ""
			for _, later := range []bool{false, true} {
				if refused := replica.why != nil && replica.why(kind, wire.Program{UnitCoins: later}) != ""; refused != (differs && !later) {
					t.Errorf("encoder %q, a worker on %s, of a later release %v: refused %v", encoder, kind, later, refused)
				}
			}
			for _, c := range []struct {
				job   crew.Job
				mixes bool
			}{
				{crew.Job{Kind: kind, Contributions: task.Version}, differs},
				{crew.Job{Kind: kind, Contributions: task.Version, ScreensGPUs: true}, false},
				{crew.Job{Kind: kind, Contributions: unitCoinsVersion}, false},
			} {
				if err := checkScreened(c.job, spec); (err != nil) != c.mixes {
					t.Errorf("encoder %q, job %+v: %v", encoder, c.job, err)
				}
			}
		}
	}
}
