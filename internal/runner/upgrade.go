package runner

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"errors"
	"fmt"
	"maps"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/evaluate"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/stored/compat"
	"github.com/dploda/dploda/internal/task"
	"github.com/dploda/dploda/internal/wire"
	"github.com/dploda/dploda/pipeline/results"
)

// This file has what runs that earlier releases began, and clusters that still have their machines, need of a run.

// followIdentity gives the plan the mechanisms that the run was admitted with.
func (r *run) followIdentity() {
	if !r.identity.Headroom {
		r.DropHeadroom()
	}
	r.SelectByFirstImage = !r.identity.UnitCoins
}

// checkVersions refuses a job whose contributions would not be this worker's.
func checkVersions(j crew.Job) error {
	if own := contributionVersion(j.Mechanisms, j.Contributions == unitCoinsVersion); j.Contributions != own {
		return fmt.Errorf("this worker computes version %d of an example's contribution, and the coordinator counts on version %d: use the same dploda everywhere", own, j.Contributions)
	}
	return nil
}

// followJob is followIdentity on a worker.
func followJob(r *runplan.Plan, j crew.Job) {
	r.Mechanisms, r.SelectByFirstImage = j.Mechanisms, j.Contributions != unitCoinsVersion
}

// clusterUpgraded reports whether all machines can carry out a run with today's mechanisms. A job
// that begins in the middle of an upgrade takes those of the earlier releases.
func (r *run) clusterUpgraded() bool {
	cluster, ok := r.opts.Replica.(interface{ KnowsMechanisms(classCounts bool) bool })
	return !ok || cluster.KnowsMechanisms(countsByClass(r.Mechanisms))
}

// takesUnitCoins reports whether a new run has a guide, and all machines select its units as this one does.
func (r *run) takesUnitCoins() bool {
	cluster, ok := r.opts.Replica.(interface{ KnowsUnitCoins() bool })
	return (r.Spec.Guide != nil || r.Spec.Direct.IsGuide()) && (!ok || cluster.KnowsUnitCoins())
}

// unitCoinsVersion is the version of such a run's contributions, which workers up to 0.5.0 refuse.
const unitCoinsVersion = task.Version + 2

func countsByClass(mechanisms []plan.Mechanism) bool {
	return slices.ContainsFunc(mechanisms, func(m plan.Mechanism) bool { return m.Phase == domain.PhaseScore && m.Dim > task.ScoreDim })
}

// contributionVersion is the version that a job demands of its workers. Those of releases up to
// 0.3.0 would count only the totals of a score by class, so they must refuse such a job.
func contributionVersion(mechanisms []plan.Mechanism, unitCoins bool) int {
	if unitCoins {
		return unitCoinsVersion
	}
	if countsByClass(mechanisms) {
		return task.Version + 1
	}
	return task.Version
}

// workersTrainWhole recognizes how workers up to 0.3.0 fail at a round of a classifier's training.
func workersTrainWhole(err error) bool {
	return err != nil && (strings.Contains(err.Error(), "an evaluation's piece is damaged") || strings.Contains(err.Error(), "no task for phase "+wire.FragmentPhase))
}

// trainWhole gives all images to all workers, and each training to one. The results are the same.
func (r *run) trainWhole(ctx context.Context, e *evaluation) ([]*evaluate.Result, error) {
	parameters, err := evaluate.EncodeSets(e.sets)
	if err != nil {
		return nil, err
	}
	results := make([]*evaluate.Result, len(e.trainings))
	return results, r.withFleet(ctx, phaseEvaluate, parameters, func(ctx context.Context, workers fleet.Fleet) error {
		g, ctx := errgroup.WithContext(ctx)
		for i, t := range e.trainings {
			g.Go(func() error {
				result, err := workers.Work(ctx, phaseEvaluate, t.JSON())
				if err != nil {
					return err
				}
				results[i] = new(evaluate.Result)
				return json.Unmarshal(result, results[i])
			})
		}
		return g.Wait()
	})
}

// answerBytes bounds a worker's answer with drawn images. On a cluster, workers up to 0.3.0 answer in one message.
func (r *run) answerBytes() int {
	if r.opts.Replica != nil {
		return wire.MaxWork
	}
	return wire.MaxPiece / 4
}

// In bfloat16 on a GPU, release 0.5.0 computes the encoder to other bits than later ones, under the same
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
		return errors.New("this job admits workers of release 0.5.0, which compute the encoder to other bits in bf16: upgrade the coordinators, or start this worker with --device cuda:0,precision=f32")
	}
	return nil
}

// releasedSampling is where workers of earlier releases look for three files and a part of the recipe.
type releasedSampling struct {
	Centers  []byte `json:"centers,omitempty"`
	Teacher  []byte `json:"teacher,omitempty"`
	Clusters []byte `json:"clusters,omitempty"`
	//lint:ignore SA1019 released configs need it
	Teaching *results.Teaching `json:"teaching,omitempty"`
}

// swapReleased moves them there before encoding, and back after decoding.
func (s *samplingFrom) swapReleased() {
	s.Teaching, s.Recipe.Teacher = s.Recipe.Teacher, s.Teaching
	files := map[string][]byte{}
	maps.Copy(files, s.Files)
	for name, field := range map[string]*[]byte{compat.PrototypesFile: &s.Centers, compat.TeacherFile: &s.Teacher, compat.ClustersFile: &s.Clusters} {
		*field, files[name] = files[name], *field
	}
	s.Files = files
}

// earlierDemos are the hashes of the configs that `dploda demo` has had.
var earlierDemos = []string{
	"73b0b0674d086af4cc708da658a24069f97fa8805945295adc9913ebe3c4808a", // with prototypes
	"4d474426744efb89e6ae8bbbef9bd79e2997b1cc0a9630eaf7f1ba3cd55258c8",
	"f33ea29c7a46a8a6fcdf09340ecb53390679f117cc0b3239e77ae6ec5835fe5a",
	"b2f40fedc42434821b8fd6f412cbf2e0e0420d0a335d2e7485d0993f74885418", // without a guide
	"fa7b7e9a899fec757c7cb0e5f4f637dbac5baa485a104dc9e3a8083077d5998d", // in format 4
	"c0e35a88602754a87c773c0954b53ca43ae1c3a78c59d9372615e8c2482ed470", // without refinement
}
