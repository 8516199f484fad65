package linear

import (
	"github.com/dploda/dploda/dataset"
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
	// The encoder reads so many studies of a unit and so many images of a study, and the same in all steps. Source: a limit on time.
	maxStudies, maxImages = 16, 96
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
	t := &linearTask{training: p.newTraining(m), worker: w, cache: phase.NewCache[int16](w.Data.Len(), 2*s.Dim())}
	t.Prefetcher = phase.Prefetcher{
		Data: w.Data, Caches: []phase.Dropper{t.cache},
		Blocks: task.Blocks{Mechanism: m, Units: w.Units, Threads: w.Threads, SetState: t.training.broadcast().SetState, Unit: t.unit},
		Compile: func() (*statistics.Extractor, error) {
			return statistics.NewExtractor(s.Encoder, s.Shape(), p.run.Encoder, w.Device, w.Threads)
		},
		Missing: t.missing,
	}
	return t, nil
}

// studies returns what is read of a unit's images.
func (t *linearTask) studies(images []uint32) []dataset.Study {
	studies := phase.Subsample(dataset.StudiesOf(t.Data, images), maxStudies, 0)
	for i, study := range studies {
		studies[i] = dataset.Study{Images: phase.Subsample(study.Images, maxImages, 0), Planes: phase.Subsample(study.Planes, maxImages, 0)}
	}
	return studies
}

// missing returns the images of those of a unit's studies whose features are not cached.
func (t *linearTask) missing(images []uint32) []uint32 {
	var missing []uint32
	for _, study := range t.studies(images) {
		if !t.cache.Has(int(study.Images[0])) {
			missing = append(missing, study.Images...)
		}
	}
	return missing
}

// features returns a study's features in dst. They are rounded whether or not the cache has room, so that a
// contribution does not depend on the cache.
func (t *linearTask) features(dst []float32, study dataset.Study) []float32 {
	codes := t.cache.Get(int(study.Images[0]), func() []int16 {
		pool := t.training.NewPool()
		defer pool.Clear()
		for i, image := range study.Images {
			pool.Add(study.Planes[i], t.Prefetched(int(image)))
		}
		exact := pool.Mean()
		linalg.Clamp(exact, (1<<15-1)*quantum)
		codes := make([]int16, len(dst))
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

// values returns a study's value of each label.
func (t *linearTask) values(study dataset.Study) attributes.Row {
	var row attributes.Row
	image := int(study.Images[0])
	if t.training.classes > 0 {
		row = attributes.Row{int16(t.Data.Label(image))}
	}
	return append(row, t.worker.Row(image)...)
}

// unit writes a unit's part of the next sum, which task.Blocks then clips.
func (t *linearTask) unit(dst *clip.Vector, images []uint32) {
	s, features := t.training, make([]float32, len(t.training.Centre))
	defer clear(features)
	studies := t.studies(images)
	switch s.stage() {
	case centreStage:
		numbers := make([]uint32, len(studies))
		for i := range numbers {
			numbers[i] = uint32(i)
		}
		s.mean().Contribute(dst, numbers, func(i int, row func(int) []float32) {
			linalg.AddScaled(row(0), 1, s.Centred(t.features(features, studies[i])))
		})
	case countStage:
		counts := s.ByLabel(dst.Block(0, len(s.priors)))
		for _, study := range studies {
			for label, value := range t.values(study) {
				if value != attributes.Unknown {
					counts[label][value] += s.countWeight(label) / float32(len(studies))
				}
			}
		}
	case descentStage:
		// The gradients of a unit's studies partly cancel, so their mean would waste most of the norm.
		weight := 1 / linalg.Sqrt(float32(len(studies)))
		for _, study := range studies {
			input := s.Input(t.features(features, study))
			residuals := t.residuals(input, t.values(study))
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
