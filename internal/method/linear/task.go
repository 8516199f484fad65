package linear

import (
	"slices"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/task"
)

const (
	// The encoder reads so many images of a unit, and the same in all steps. Source: a limit on time.
	maxImages = 16
	// Features are cached in 16 bits, in these steps. Source: after a layer norm they lie within the root of the encoder's width.
	quantum = 1.0 / 1024
	// An image's gradient is clipped from this norm on. Source: trials on the sets of tools/private_classifier.py.
	clipNorm = 0.25
	// Residuals below this fraction of their norm are dropped, so that a step's time hardly grows with the number of classes. Source: a choice, not measured.
	minResidual = 0.01
)

type linearTask struct {
	phase.Prefetcher
	training *training
	worker   *phase.Worker
	cache    *phase.Cache[int16]
}

func (p *linear) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
	s := p.settings
	t := &linearTask{training: p.newTraining(m), worker: w, cache: phase.NewCache[int16](w.Data.Len(), 2*s.Encoder.Dim())}
	t.Prefetcher = phase.Prefetcher{
		Data: w.Data, Caches: []phase.Dropper{t.cache},
		Blocks: task.Blocks{Mechanism: m, Units: w.Units, Threads: w.Threads, SetState: t.training.broadcast().SetState, Unit: t.unit},
		Compile: func() (*statistics.Extractor, error) {
			return statistics.NewExtractor(s.Encoder, s.Shape(), p.run.Encoder, w.Device, w.Threads)
		},
		Missing: func(images []uint32) []uint32 {
			return slices.DeleteFunc(selected(images), func(i uint32) bool { return t.cache.Has(int(i)) })
		},
	}
	return t, nil
}

func selected(images []uint32) []uint32 { return phase.Subsample(images, maxImages, 0) }

// features returns an image's features in dst. They are rounded whether or not the cache has room, so that a
// contribution does not depend on the cache.
func (t *linearTask) features(dst []float32, image int) []float32 {
	codes := t.cache.Get(image, func() []int16 {
		exact, codes := t.Prefetched(image), make([]int16, len(dst))
		linalg.Clamp(exact, (1<<15-1)*quantum)
		for j, v := range exact {
			codes[j] = int16(v / quantum)
		}
		return codes
	})
	for j, code := range codes {
		dst[j] = float32(code) * quantum
	}
	return dst
}

// values returns an image's value of each label.
func (t *linearTask) values(image int) (row attributes.Row) {
	if t.training.classes > 0 {
		row = attributes.Row{int16(t.Data.Label(image))}
	}
	return append(row, t.worker.Row(image)...)
}

// unit writes a unit's part of the next sum, which task.Blocks then clips.
func (t *linearTask) unit(dst *clip.Vector, images []uint32) {
	s, features := t.training, make([]float32, len(t.training.Centre))
	defer clear(features)
	images = selected(images)
	switch s.stage() {
	case centreStage:
		s.mean().Contribute(dst, images, func(i int, row func(int) []float32) {
			linalg.AddScaled(t.features(features, i), -1, s.Centre)
			linalg.AddScaled(row(0), 1, features)
		})
	case countStage:
		counts := s.ByLabel(dst.Block(0, len(s.priors)))
		for _, i := range images {
			for label, value := range t.values(int(i)) {
				if value != attributes.Unknown {
					counts[label][value] += s.countWeight(label) / float32(len(images))
				}
			}
		}
	case descentStage:
		// The gradients of a unit's images partly cancel, so their mean would waste most of the norm.
		weight := 1 / linalg.Sqrt(float32(len(images)))
		for _, i := range images {
			input := s.Input(t.features(features, int(i)))
			residuals := t.residuals(input, t.values(int(i)))
			least := minResidual * linalg.Norm(residuals)
			for k, v := range residuals {
				if linalg.Abs(v) > least {
					linalg.AddScaled(dst.Block(k*len(input), (k+1)*len(input)), weight*v, input)
				}
			}
		}
	}
}

// residuals returns the gradient of an image's log likelihood by the logits, at a norm of at most 1. The logits get the
// logarithm of each value's count, so that rare values are learnt too (Menon et al. 2021, logit adjustment).
func (t *linearTask) residuals(input []float32, values attributes.Row) []float32 {
	s := t.training
	all := s.Logits(input)
	linalg.AddScaled(all, 1, s.priors)
	for label, logits := range s.ByLabel(all) {
		if values[label] == attributes.Unknown {
			clear(logits)
		} else {
			copy(logits, logistic.Residual(logits, int(values[label])))
		}
	}
	// The further labels are clipped together, so that an image's one rare finding can take all their norm.
	for _, part := range [][]float32{all[:s.classes], all[s.classes:]} {
		linalg.Scale(part, s.partWeight/max(linalg.Norm(part), clipNorm))
	}
	return all
}
