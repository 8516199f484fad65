package pipeline

import (
	"errors"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/wire"
	"github.com/dploda/dploda/pipeline/crew"
)

// In bfloat16 on a GPU, release 2e45fd8 computes the encoder to other bits than later ones, under the same
// kind. Its workers refuse jobs with unit coins. They must not share a step of the other jobs with later workers.

// screenGPUs keeps such workers out of a cluster's job with an encoder.
func (r *run) screenGPUs() {
	cluster, ok := r.opts.Replica.(interface {
		KeepOut(why func(kind string, program wire.Program) string)
	})
	if ok && r.Spec.Encoder() != "" {
		cluster.KeepOut(earlierEncoderBits)
	}
}

func earlierEncoderBits(kind string, program wire.Program) string {
	if choice.BFloat16GPU(kind) && !program.UnitCoins {
		return "its release computes the encoder to other bits in bf16 than later ones: upgrade it, or start it with --device cuda:0,precision=f32"
	}
	return ""
}

// checkScreened refuses a job in which this worker could meet one of them.
func checkScreened(j crew.Job, spec *config.RunSpec) error {
	if choice.BFloat16GPU(j.Kind) && spec.Encoder() != "" && j.Contributions != unitCoinsVersion && !j.ScreensGPUs {
		return errors.New("this job admits workers of release 2e45fd8, which compute the encoder to other bits in bf16: upgrade the coordinators, or start this worker with --device cuda:0,precision=f32")
	}
	return nil
}
