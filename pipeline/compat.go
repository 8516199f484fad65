package pipeline

import (
	"errors"
	"maps"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/internal/compat"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/runplan"
	"github.com/dploda/dploda/pipeline/results"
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
	for name, field := range map[string]*[]byte{compat.PrototypesFile: &s.Centers, compat.TeacherFile: &s.Teacher, compat.ClustersFile: &s.Clusters} {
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

// earlierDemos are the hashes of the configs that `dploda demo` has had.
var earlierDemos = []string{
	"73b0b0674d086af4cc708da658a24069f97fa8805945295adc9913ebe3c4808a", // with prototypes
	"4d474426744efb89e6ae8bbbef9bd79e2997b1cc0a9630eaf7f1ba3cd55258c8",
	"f33ea29c7a46a8a6fcdf09340ecb53390679f117cc0b3239e77ae6ec5835fe5a",
	"b2f40fedc42434821b8fd6f412cbf2e0e0420d0a335d2e7485d0993f74885418", // without a guide
	"fa7b7e9a899fec757c7cb0e5f4f637dbac5baa485a104dc9e3a8083077d5998d", // in format 4
}
