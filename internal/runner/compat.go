package runner

import (
	"errors"

	"github.com/dploda/dploda/internal/audit"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/runplan"
	"github.com/dploda/dploda/internal/stored/compat"
	"github.com/dploda/dploda/model/pretrained"
)

// What single phases cost and give, whatever the run's ε.
//
// Deprecated: use the mixture and the guide, which `dploda init` configures (docs/other-methods.md).
type (
	ForecastPrototypes compat.PrototypeDetails
	ForecastTeacher    compat.TeacherDetails
	ForecastDistill    compat.ClusterDetails
)

func (f *Forecast) setDetails(name string, details any) {
	switch d := details.(type) {
	case nil:
	case *compat.PrototypeDetails:
		f.Prototypes = (*ForecastPrototypes)(d)
	case *compat.TeacherDetails:
		f.Teacher = (*ForecastTeacher)(d)
	case *compat.ClusterDetails:
		f.Distill = (*ForecastDistill)(d)
	default:
		f.Phases[name] = d
	}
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
	p, err := compat.ChoosePrototypes(&phase.Run{Spec: spec, Base: base, Classes: inputs.ClassNames(spec.Data)})
	if p == nil && err == nil {
		err = errors.New("too few images a class for prototypes: their means would be noise")
	}
	return p, err
}

// auditedByName is the first mechanism of a registered method.
func auditedByName(attack string, canaries, steps int) (audit.Training, error) {
	for _, m := range runplan.Methods {
		if m.Attack.Name == attack {
			return audited(m, 0, canaries, steps)
		}
	}
	return audit.Training{}, compat.ErrAbsent
}

// AuditTraining is the fine-tuning among Attacks.
func AuditTraining(images, steps int) (audit.Training, error) {
	return auditedByName("training", images, steps)
}

// AuditTeacher is the teacher among Attacks.
//
// Deprecated: use `dploda audit`, which attacks every phase.
func AuditTeacher(images, steps int) (audit.Training, error) {
	return auditedByName("teacher", images, steps)
}

// AuditClusters is the clustering among Attacks.
//
// Deprecated: use `dploda audit`, which attacks every phase.
func AuditClusters(images, steps int) (audit.Training, error) {
	return auditedByName("clustering", images, steps)
}

// AuditDirect is the direct classifier among Attacks.
func AuditDirect(images, steps int) (audit.Training, error) {
	return auditedByName("direct classifier", images, steps)
}

// AuditScore is the score among Attacks.
func AuditScore(units, steps int) (audit.Training, error) {
	return auditedByName("score", units, steps)
}
