package pipeline

import (
	"errors"
	"maps"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/internal/method/clusters"
	"github.com/dploda/dploda/pipeline/internal/method/direct"
	"github.com/dploda/dploda/pipeline/internal/method/finetune"
	"github.com/dploda/dploda/pipeline/internal/method/prototypes"
	"github.com/dploda/dploda/pipeline/internal/method/score"
	"github.com/dploda/dploda/pipeline/internal/method/teacher"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/runplan"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/pipeline/sampling"
)

// What single phases cost and give, whatever the run's ε.
//
// Deprecated: use the mixture and the guide, which `dploda init` configures (docs/other-methods.md).
type (
	ForecastPrototypes prototypes.Details
	ForecastTeacher    teacher.Details
	ForecastDistill    clusters.Details
)

func (f *Forecast) setDetails(name string, details any) {
	switch d := details.(type) {
	case nil:
	case *prototypes.Details:
		f.Prototypes = (*ForecastPrototypes)(d)
	case *teacher.Details:
		f.Teacher = (*ForecastTeacher)(d)
	case *clusters.Details:
		f.Distill = (*ForecastDistill)(d)
	default:
		f.Phases[name] = d
	}
}

// releasedSampling is where workers of released versions look for three files and a part of the recipe.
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
	//lint:ignore SA1019 released configs need it
	for name, field := range map[string]*[]byte{sampling.PrototypesFile: &s.Centers, sampling.TeacherFile: &s.Teacher, sampling.ClustersFile: &s.Clusters} {
		*field, files[name] = files[name], *field
	}
	s.Files = files
}

// otherPlan is the run without its prototypes or, where the base could take some and the config has
// none, with those of the default section; nil where neither is. It gives ForecastRow.OtherSigma.
func otherPlan(r *runplan.Plan) *runplan.Plan {
	if !r.Base.PrototypeChannel() {
		return nil
	}
	spec := *r.Spec
	if spec.Prototypes = nil; r.Spec.Prototypes == nil {
		spec.Prototypes = config.DefaultPrototypes()
		spec.Prototypes.Size = r.Base.Config.SampleHeight
	}
	if other, err := runplan.New(&spec, r.Base); err == nil {
		return other
	}
	return nil
}

// DraftPrototypes are those that `dploda init` would write for a config; an error says why it
// would write none.
//
// Deprecated: use [NewDraft], which configures the mixture.
func DraftPrototypes(spec *config.RunSpec, base *pretrained.Base) (*config.Prototypes, error) {
	if !base.PrototypeChannel() {
		return nil, errors.New("the base has no prototype channel")
	}
	p, err := prototypes.Choose(&phase.Run{Spec: spec, Base: base, Classes: inputs.ClassNames(spec.Data)})
	if p == nil && err == nil {
		err = errors.New("too few images a class for prototypes: their means would be noise")
	}
	return p, err
}

// AuditTraining is the fine-tuning among Attacks.
func AuditTraining(images, steps int) (audit.Training, error) {
	return audited(finetune.Method, 0, images, steps)
}

// AuditTeacher is the teacher among Attacks.
//
// Deprecated: use `dploda audit`, which attacks every phase.
func AuditTeacher(images, steps int) (audit.Training, error) {
	return audited(teacher.Method, 0, images, steps)
}

// AuditClusters is the clustering among Attacks.
//
// Deprecated: use `dploda audit`, which attacks every phase.
func AuditClusters(images, steps int) (audit.Training, error) {
	return audited(clusters.On(teacher.Method), 0, images, steps)
}

// AuditDirect is the direct classifier among Attacks.
func AuditDirect(images, steps int) (audit.Training, error) {
	return audited(direct.Method, 0, images, steps)
}

// AuditScore is the score among Attacks.
func AuditScore(units, steps int) (audit.Training, error) {
	return audited(score.AuditedOn(direct.Method), 0, units, steps)
}
