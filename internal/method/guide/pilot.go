package guide

import (
	"context"
	"errors"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// Noise is alike in thousands of statistics, but images vary along a few hundred directions. A pilot of synthetic images
// shows which. It is made from released values alone, after the last step, and so costs no ε.
// Source: trials on the sets of tools/suite.py.
const (
	pilotCohorts, pilotVariations = 8, 3 // of each image
	pilotAxes                     = 256
	pilotSteps                    = 12 // of a pass, at most
	pilotThreads                  = 4  // at most, since each holds an encoder's activations, and a coordinator may have little memory
)

// A starter is the learner of a mixture.
type starter interface {
	Starts() (draw func(class, ordinal int, random *draws.Stream) []float32, err error)
}

// piloted returns the file of a finished schedule, with its means denoised along the principal axes of a pilot. It runs
// on the processor, so that every coordinator computes the same bytes.
func (p *guide) piloted(ctx context.Context, finished *schedule) ([]byte, error) {
	s, err := p.newSchedule(finished.mechanism, p.plan(finished.mechanism)) // the learner's state stays as the checkpoints have it
	if err = errors.Join(err, s.SetState(finished.State())); err != nil {
		return nil, err
	}
	draw := func(_, _ int, random *draws.Stream) []float32 { return statistics.DeadLeaves(s.thumbnail(), random) }
	if mixture, ok := phase.Find[starter](finished.coordinator.Earlier); ok {
		if draw, err = mixture.Starts(); err != nil {
			return nil, err
		}
	}
	r, g := s.release((*training).hasMeans), &sampler.Generator{Device: cpu.New(), Encoder: p.run.Encoder, Threads: min(runtime.GOMAXPROCS(0), pilotThreads)}
	images, err := r.pilot(ctx, g, draw)
	if err != nil {
		return nil, err
	}
	for _, t := range s.trainings {
		if !slices.Contains(r.models, t.model) || t.stage() < meanStage {
			continue
		}
		samples, err := t.pilotFeatures(ctx, g, images, r.image())
		if err != nil {
			return nil, err
		}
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

// pilotPasses returns the passes that steer a pilot: shortened, and without the one that follows the network.
func (r *release) pilotPasses() []pass {
	passes := slices.DeleteFunc(r.passes(), func(p pass) bool { return p.hook == finish })
	for i := range passes {
		passes[i].Steps = min(passes[i].Steps, pilotSteps)
	}
	return passes
}

// pilot returns images of all classes that are steered toward the pooled mean. Steered toward the classes' means, they
// would take on the noise that they are to remove.
func (r *release) pilot(ctx context.Context, g *sampler.Generator, draw func(class, ordinal int, random *draws.Stream) []float32) (images [][]float32, _ error) {
	pooled := &release{settings: r.settings}
	for _, m := range r.models {
		own := *m
		own.means, own.known, own.effects = slices.Repeat(m.Pooled, m.classes), make([]float32, m.classes), effects.New(nil, m.classes, m.dim)
		pooled.models = append(pooled.models, &own)
	}
	s, err := pooled.compile(g, pooled.pilotPasses())
	if err != nil {
		return nil, err
	}
	defer s.Close()
	cohorts := make([]sampler.Cohort, pilotCohorts)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(g.Threads)
	for i := range cohorts {
		group.Go(func() error {
			c := &cohorts[i]
			c.Random = pilotStream(i, draws.Grain)
			for j := range r.Steering.Cohort {
				n := i*r.Steering.Cohort + j
				c.Images = append(c.Images, draw(n%r.Classes, n/r.Classes, pilotStream(n, draws.Mixture)))
			}
			return errors.Join(s.Prepare(ctx, cohorts[i:i+1]), s.Enlarge(ctx, cohorts[i:i+1]))
		})
	}
	err = group.Wait()
	for _, c := range cohorts {
		images = append(images, c.Images...)
	}
	return images, err
}

// pilotFeatures returns the emphasised and centred features of random variations of the pilot's images.
func (t *training) pilotFeatures(ctx context.Context, g *sampler.Generator, images [][]float32, shape device.Shape) ([][]float32, error) {
	variation, mean := statistics.NewVariation(shape), make([]float32, t.dim)
	samples, err := t.features(ctx, g, shape, pilotVariations*len(images), func(i int) statistics.Example {
		random := pilotStream(i, draws.Augment)
		return statistics.Example{Image: variation.Of(images[i%len(images)], random), Random: random}
	})
	for _, x := range samples {
		linalg.Clamp(x, maxFeature)
		linalg.Multiply(x, x, t.emphasis)
		linalg.AddScaled(mean, 1/float32(len(samples)), x)
	}
	for _, x := range samples {
		linalg.AddScaled(x, -1, mean)
	}
	return samples, err
}
