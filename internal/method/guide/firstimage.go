package guide

import (
	"hash/crc32"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/phase"
)

// selectionByFirstImage returns the selection of a stopped direct run whose identity has no unit coins. It chooses
// units by the hash of their first image, and does not scale a thinned batch. No unit of a direct run validates.
func (p *guide) selectionByFirstImage(m *model, whole plan.Mechanism) selection {
	every := max(1, int(p.stepSignal(whole)/(uncachedSignal/2)))
	if m.Slow {
		every = max(1, p.run.Spec.Nominal()/phase.UsualBatch)
	}
	return selection{
		fraction: 1 / float64(every), scale: 1, validationEvery: validationEvery,
		reads: func(t *guideTask, images []uint32, round int) bool {
			return every == 1 || (crc32.ChecksumIEEE(t.Data.Image(int(images[0])))+uint32(round))%uint32(every) == 0
		},
	}
}
