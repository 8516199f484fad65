package pipeline

import (
	"context"
	"fmt"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/bench"
	"github.com/dploda/dploda/model/encoder"
	"github.com/dploda/dploda/model/teacher"
)

// ForecastTeacher is what the stage teacher costs and gives; it does not depend on the run's ε.
type ForecastTeacher struct {
	Epsilon float64 `json:"epsilon"` // alone, its reserve included
	Sigma   float64 `json:"noise_multiplier"`
	Encoder string  `json:"encoder"`
	// LeastImages is what a class needs to stand clear of its count's noise.
	LeastImages float64 `json:"least_images"`
	MemoryBytes int64   `json:"memory_bytes"` // of the features of the nominal number of images
}

// forecastTeacher is nil without the stage.
func (r *resolved) forecastTeacher() *ForecastTeacher {
	if r.spec.Teacher == nil {
		return nil
	}
	sigma := r.mechanism(phaseTeacher).NoiseMultiplier()
	return &ForecastTeacher{
		Epsilon: r.spec.Teacher.Epsilon, Sigma: sigma, Encoder: r.encoder.Name, LeastImages: teacher.LeastCount(sigma * teacher.Norm),
		MemoryBytes: 4 * int64(r.encoder.Dimensions()) * int64(r.spec.Nominal()),
	}
}

// teacherNotes are what to know of the teacher before the budget is spent.
func (r *resolved) teacherNotes() (notes []string) {
	t := r.forecastTeacher()
	if perClass := r.spec.Nominal() / r.classes; t != nil && float64(perClass) < 2*t.LeastImages {
		notes = append(notes, fmt.Sprintf("WARNING: a class of %d hardly stands clear of the teacher's noise (%.0f): raise teacher.epsilon, take fewer teacher.steps, or leave the section out", perClass, t.LeastImages))
	}
	if r.mayChoose() {
		notes = append(notes, fmt.Sprintf("the base's public images are handed out in place of drawn ones if their likeness to the released class means is at least %g; the charges are the same either way", r.spec.Teacher.LeastLikeness))
	}
	return notes
}

// teacherRates are those of one thread: of the encoder, and of a step of descent.
func (r *run) teacherRates(ctx context.Context, atLeast time.Duration) (encoding, step rate, err error) {
	images := first(r.train, r.dev.Lanes())
	mapper, err := r.encoder.On(r.dev, 1)
	if err != nil {
		return encoding, step, err
	}
	encoding, err = rateOf(ctx, &bench.Step{Images: images.Len(), Run: func(ctx context.Context) error {
		_, err := mapper.Features(ctx, images, encoder.All(images))
		return err
	}}, 1, atLeast)
	if err != nil {
		return encoding, step, err
	}
	t := (&taskFactory{resolved: r.resolved, data: images, units: dataset.EachImage(images.Len()), dev: r.dev, threads: 1}).teacherTask()
	ids, sum := make([]uint32, workDataImages), make([]int32, t.Mechanism.Dim+1) // one image, many times
	if err := t.Accumulate(ctx, 0, [32]byte{}, ids[:1], sum); err != nil {
		return encoding, step, err
	}
	if err := t.Training.Update(0, make([]float32, t.Mechanism.Dim)); err != nil {
		return encoding, step, err
	}
	step, err = rateOf(ctx, &bench.Step{Images: len(ids), Run: func(ctx context.Context) error {
		return t.Accumulate(ctx, 1, [32]byte{}, ids, sum)
	}}, 1, atLeast)
	return encoding, step, err
}
