package page

import (
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/system/disk"
)

// plannedStage is a place in the page's bar.
type plannedStage struct {
	name  string
	phase string // as progress and metrics name it; "" if it reads no private images
	mark  string // of the run folder, once it is done
}

// planStages lists a config's stages in order. TestEveryPhaseHasAStage holds it against the registry.
func planStages(spec *config.RunSpec) (plan []plannedStage) {
	add := func(wanted bool, name, phase, mark string) {
		if wanted {
			plan = append(plan, plannedStage{name, phase, mark})
		}
	}
	add(len(spec.Data.Attributes) > 0 && spec.Direct == nil, "labels", "labels", rundir.StageFit)
	add(spec.Mixture != nil, "mixture", "mixture", rundir.StageFit)
	add(spec.Guide != nil, "guide", "guide", rundir.StageFit)
	add(spec.Regions != nil, "regions", "regions", rundir.StageFit)
	add(spec.LinearShare() > 0, "direct classifier", "linear", rundir.StageFit)
	add(spec.Direct == nil, "fine-tune", "finetune", rundir.StageFit)
	add(spec.Direct != nil, "train", "direct", rundir.StageFit)
	add(spec.Direct == nil, "sample", "", rundir.StageSample)
	add(spec.Score != nil, "score", "score", "score")
	add(true, "evaluate and report", "", rundir.StageReport)
	return plan
}

// stages says where the run is, by the marks of its folder and the phase that it last told of.
func (t *Tracker) stages() (list []Stage) {
	now := 0
	for i, s := range t.plan {
		if disk.Exists(t.folder, "stages", s.mark) {
			now = i + 1
		} else if s.phase != "" && (s.phase == t.run.Progress.Stage || s.phase == t.metrics.phase) {
			now = i
		}
	}
	for i, s := range t.plan {
		place := "next"
		if i < now {
			place = "done"
		} else if i == now {
			place = "now"
		}
		list = append(list, Stage{s.name, place})
	}
	return list
}
