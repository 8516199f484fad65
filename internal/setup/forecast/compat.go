package forecast

import "github.com/dploda/dploda/internal/phase"

// The JSON fields that name single phases stay for programs that read them; a new phase needs none.

func (r *Rates) setWork(work map[string]float64) {
	r.work, r.Prototypes, r.Encoder, r.Teacher, r.Distill = work, work["prototypes"], work["encoder"], work["teacher"], work["distill"]
}

func (h *Hours) setPhases(hours map[string]float64) {
	h.Prototypes, h.Teacher, h.Distill = hours["prototypes"], hours["teacher"], hours["distill"]
}

func (w *Workload) setPhases(phases []phase.Phase) {
	for _, p := range phases {
		if p.About().Name == "prototypes" {
			w.Prototypes = p.Forecast().Work[0].Images
		}
	}
}
