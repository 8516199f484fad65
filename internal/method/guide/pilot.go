package guide

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// Noise is alike in thousands of statistics, but images vary along a few hundred directions. A pilot of synthetic images
// shows which. It is made from released values alone, after the last step, and so costs no ε.
// Source: trials on the sets of tools/suite.py.
const (
	pilotCohorts, pilotVariations = 8, 3 // of each image
	pilotAxes                     = 256
	pilotSteps                    = 12 // of a pass, at most
)

// A starter is the learner of a mixture.
type starter interface {
	Starts() (draw func(class, ordinal int, random *draws.Stream) []float32, err error)
}

// piloted returns the file of a finished schedule, with its means denoised along the principal axes of a pilot.
func (p *guide) piloted(ctx context.Context, finished *schedule, pool phase.Pool) ([]byte, error) {
	s, err := p.newSchedule(finished.mechanism, p.plan(finished.mechanism)) // the learner's state stays as the checkpoints have it
	if err = errors.Join(err, s.SetState(finished.State())); err != nil {
		return nil, err
	}
	starts, err := s.pilotStarts(finished.coordinator.Earlier)
	if err != nil {
		return nil, err
	}
	features, err := s.dealPilot(ctx, pool, starts)
	if err != nil {
		return nil, err
	}
	for i, t := range s.pilotTrainings() {
		samples := t.pilotSamples(features[i])
		along := t.Structure().Along(samples, pilotAxes)
		t.setMeans(along)
		if !t.effects.Empty() && t.stage() > effectStage {
			t.setEffects(along)
		}
		t.addDiscriminant(along, samples, float32(p.trust))
	}
	return s.Encode()
}

func pilotStream(index int, purpose draws.Purpose) *draws.Stream {
	return draws.New(draws.SeedKey(0, "pilot")).Stream(uint64(index), 0, purpose)
}

// pilotTrainings returns those that are released with means to denoise.
func (s *schedule) pilotTrainings() []*training {
	r := s.release((*training).hasMeans)
	return slices.DeleteFunc(slices.Clone(s.trainings), func(t *training) bool { return !slices.Contains(r.models, t.model) || t.stage() < meanStage })
}

// pilotStarts returns thumbnails of all classes in turn, from the mixture if the run has one.
func (s *schedule) pilotStarts(earlier []phase.Learner) (starts [][]float32, err error) {
	draw := func(_, _ int, random *draws.Stream) []float32 { return statistics.DeadLeaves(s.thumbnail(), random) }
	if mixture, ok := phase.Find[starter](earlier); ok {
		if draw, err = mixture.Starts(); err != nil {
			return nil, err
		}
	}
	for n := range pilotCohorts * s.Steering.Cohort {
		starts = append(starts, draw(n%s.Classes, n/s.Classes, pilotStream(n, draws.Mixture)))
	}
	return starts, nil
}

// dealPilot gives each worker some cohorts to steer. It returns their features by training, and within that by variation and image.
func (s *schedule) dealPilot(ctx context.Context, pool phase.Pool, starts [][]float32) (features [][][]float32, _ error) {
	for _, t := range s.pilotTrainings() {
		features = append(features, slices.Collect(slices.Chunk(make([]float32, pilotVariations*len(starts)*t.dim), t.dim)))
	}
	pieces, size := min(max(pool.Size(), 1), pilotCohorts), s.Steering.Cohort
	group, ctx := errgroup.WithContext(ctx)
	for k := range pieces {
		first, end := k*pilotCohorts/pieces, (k+1)*pilotCohorts/pieces
		group.Go(func() error {
			piece := pilotPiece{int32(first), starts[first*size : end*size]}
			result, err := pool.Do(ctx, piece.fields().State())
			if err != nil {
				return err
			}
			var own phase.Fields
			for _, vectors := range features {
				for i := range pilotVariations * len(piece.images) {
					own = append(own, vectors[piece.sample(i, size)])
				}
			}
			return own.SetState(result)
		})
	}
	return features, group.Wait()
}

// pilotSamples emphasises and centres the pilot's features, in place.
func (t *training) pilotSamples(samples [][]float32) [][]float32 {
	mean := make([]float32, t.dim)
	for _, x := range samples {
		linalg.Clamp(x, maxFeature)
		linalg.Multiply(x, x, t.emphasis)
		linalg.AddScaled(mean, 1/float32(len(samples)), x)
	}
	for _, x := range samples {
		linalg.AddScaled(x, -1, mean)
	}
	return samples
}
