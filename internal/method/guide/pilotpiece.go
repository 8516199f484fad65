package guide

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/effects"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// A pilotPiece is a worker's part of the pilot: consecutive cohorts, from the first on. The result does not depend on
// how the cohorts are divided.
type pilotPiece struct {
	first  int32
	images [][]float32
}

func (p *pilotPiece) fields() phase.Fields {
	fields := phase.Fields{&p.first}
	for _, image := range p.images {
		fields = append(fields, image)
	}
	return fields
}

// sample returns the place, among those of the whole pilot, of the piece's i-th variation.
func (p *pilotPiece) sample(i, cohortSize int) int {
	return i/len(p.images)*pilotCohorts*cohortSize + int(p.first)*cohortSize + i%len(p.images)
}

func (s settings) decodePilotPiece(body []byte) (*pilotPiece, error) {
	length := s.thumbnail().Len()
	cohorts := len(body) / (4 * length * s.Steering.Cohort)
	p := &pilotPiece{images: slices.Collect(slices.Chunk(make([]float32, cohorts*s.Steering.Cohort*length), length))}
	if p.fields().SetState(body) != nil || cohorts == 0 || p.first < 0 || int(p.first) > pilotCohorts-cohorts {
		return nil, errors.New("a piece of the guide's pilot is damaged")
	}
	return p, nil
}

// pilotFeatures steers a piece's images, and returns each training's features of random variations of them.
func (s *schedule) pilotFeatures(ctx context.Context, g *sampler.Generator, body []byte) ([]byte, error) {
	piece, err := s.decodePilotPiece(body)
	if err != nil {
		return nil, err
	}
	g.Device = device.Spread(g.Device, len(piece.images), s.Steering.Cohort, g.Threads)
	if err := s.release((*training).hasMeans).steerPilot(ctx, g, piece); err != nil {
		return nil, err
	}
	var result phase.Fields
	variation := statistics.NewVariation(s.image())
	for _, t := range s.pilotTrainings() {
		vectors, err := t.features(ctx, g, s.image(), pilotVariations*len(piece.images), func(i int) statistics.Example {
			random := pilotStream(piece.sample(i, s.Steering.Cohort), draws.Augment)
			return statistics.Example{Image: variation.Of(piece.images[i%len(piece.images)], random), Random: random}
		})
		if err != nil {
			return nil, err
		}
		for _, x := range vectors {
			result = append(result, x)
		}
	}
	return result.State(), nil
}

// pilotPasses returns the passes that steer a pilot: shortened, and without the one that follows the network.
func (r *release) pilotPasses() []pass {
	passes := slices.DeleteFunc(r.passes(), func(p pass) bool { return p.hook == finish })
	for i := range passes {
		passes[i].Steps = min(passes[i].Steps, pilotSteps)
	}
	return passes
}

// steerPilot replaces a piece's thumbnails by images that are steered toward the pooled mean. Steered toward the classes'
// means, they would take on the noise that they are to remove.
func (r *release) steerPilot(ctx context.Context, g *sampler.Generator, piece *pilotPiece) error {
	pooled := &release{settings: r.settings}
	for _, m := range r.models {
		own := *m
		own.means, own.known, own.effects = slices.Repeat(m.Pooled, m.classes), make([]float32, m.classes), effects.New(nil, m.classes, m.dim)
		pooled.models = append(pooled.models, &own)
	}
	if err := g.CheckLanes(r.Steering.Cohort); err != nil {
		return err
	}
	s, err := pooled.compile(g, pooled.pilotPasses())
	if err != nil {
		return err
	}
	defer s.Close()
	var cohorts []sampler.Cohort
	for images := range slices.Chunk(piece.images, r.Steering.Cohort) {
		cohorts = append(cohorts, sampler.Cohort{Images: images, Random: pilotStream(int(piece.first)+len(cohorts), draws.Grain)})
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(g.Device.Streams(max(1, g.Threads)))
	for some := range slices.Chunk(cohorts, g.Device.Lanes()/r.Steering.Cohort) {
		group.Go(func() error { return errors.Join(s.Prepare(ctx, some), s.Enlarge(ctx, some)) })
	}
	return group.Wait()
}
