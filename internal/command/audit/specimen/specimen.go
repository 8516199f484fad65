// Package specimen builds a small run of each private phase on drawn images, for the audit and the
// conformance tests to attack.
package specimen

import (
	"crypto/sha256"
	_ "embed"
	"hash/crc32"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/command/audit"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/method"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/worker"
)

// Attacks are what `dploda audit` attacks: every mechanism of every registered phase, through a
// run's own task and learner, on images drawn as the demo's.
func Attacks() (attacks []audit.Attack, _ error) {
	for _, method := range Methods() {
		r, err := Run(method, 1000, 2)
		if err != nil {
			return nil, err
		}
		for i, m := range r.Phases[len(r.Phases)-1].About().Mechanisms {
			a := audit.Attack{Name: method.Attack.Name, Design: method.Attack.Design, Steps: m.Steps}
			if i > 0 {
				a.Name = m.Phase
			}
			a.Training = func(canaries, steps int) (audit.Training, error) { return Training(method, i, canaries, steps) }
			attacks = append(attacks, a)
		}
	}
	return attacks, nil
}

// Methods returns the registered methods, each followed by its variants.
func Methods() (methods []phase.Method) {
	for _, m := range method.All {
		methods = append(append(methods, m), m.Variants...)
	}
	return methods
}

//go:embed specimen.yaml
var auditedConfig []byte

// Spec returns the config that all specimens start from.
func Spec() (*config.RunSpec, error) {
	return config.ParseRun("specimen.yaml", auditedConfig, nil)
}

// Run returns a run that has the method's phase last.
func Run(method phase.Method, canaries, steps int) (r *phase.Run, err error) {
	r = &phase.Run{Classes: drawn.ShapeNames()}
	if r.Spec, err = Spec(); err != nil {
		return nil, err
	}
	if r.Base, err = pretrained.Load(r.Spec.Base); err != nil {
		return nil, err
	}
	r.Spec.Data.NominalSize = canaries
	return r, method.Audit(r, steps)
}

// Images draws images as the demo does, and brings them to the run's size and number of classes.
func Images(r *phase.Run, n int) (dataset.Dataset, error) {
	side, images := [2]int(r.Base.Traits.Image[1:]), fewerClasses{drawn.Shapes(1, n), r.Classes}
	if side[0] < drawn.Side {
		return dataset.Transform{Resize: side}.Apply(images)
	}
	return dataset.Transform{Pad: side}.Apply(images)
}

// Attributes returns random labels that are a function of the image alone. About a fifth are unknown.
func Attributes(r *phase.Run, data dataset.Dataset) func(image int) attributes.Row {
	if len(r.Attributes) == 0 {
		return nil
	}
	return func(image int) attributes.Row {
		row, random := make(attributes.Row, len(r.Attributes)), draws.New(sha256.Sum256(data.Image(image))).Stream(0, 0, draws.Condition)
		for j, a := range r.Attributes {
			if row[j] = int16(random.Intn(len(a.Values))); random.Intn(5) == 0 {
				row[j] = attributes.Unknown
			}
		}
		return row
	}
}

// Annotations returns random annotations with at least three objects, so that they differ in every sum. It is nil for an empty schema.
func Annotations(schema regions.Schema, data dataset.Dataset) func(image int) regions.Annotation {
	if schema.Empty() {
		return nil
	}
	_, h, w := data.Shape()
	return func(image int) (a regions.Annotation) {
		for random := draws.New(sha256.Sum256(data.Image(image))).Stream(0, 0, draws.Regions); len(a.Objects) < 3; {
			a = regions.Random(schema, h, w, random.Intn)
		}
		return a
	}
}

// fewerClasses joins the classes of a data set.
type fewerClasses struct {
	dataset.Dataset
	classes []string
}

func (f fewerClasses) Classes() []string { return f.classes }
func (f fewerClasses) Label(i int) int   { return f.Dataset.Label(i) % len(f.classes) }

// InStudies gives images their views, if the run answers for studies. All claim to be of one study, so that a phase leaks
// unless it keeps the units apart. Each image's plane follows from its own pixels.
func InStudies(r *phase.Run, images dataset.Dataset) dataset.Dataset {
	if r.Spec.Data.AnswerFor == "" {
		return images
	}
	return oneStudy{images}
}

type oneStudy struct{ dataset.Dataset }

func (s oneStudy) Views() func(image int) dataset.View {
	return func(image int) dataset.View {
		return dataset.View{Plane: codec.Plane(crc32.ChecksumIEEE(s.Image(image)) % codec.PlaneCount)}
	}
}

// UnitImages is how many images a canary has that is attacked by itself: a count of images, not of
// units, is then far off.
const UnitImages = 16

// Training returns one of a method's mechanisms. Those before it have released nothing.
func Training(method phase.Method, mechanism, canaries, steps int) (audit.Training, error) {
	r, err := Run(method, canaries, steps)
	if err != nil {
		return audit.Training{}, err
	}
	each := 1
	if method.Attack.Design == phase.OneByOne {
		each = UnitImages
	}
	unitOf := make([]uint32, canaries*each)
	for i := range unitOf {
		unitOf[i] = uint32(i / each)
	}
	data, err := Images(r, len(unitOf))
	if m := r.Spec.Mixture; err == nil && m != nil && m.Blobs && r.Encoder != nil {
		data, err = withSpots(data)
	}
	var classifier []byte
	if err == nil && r.Classifier != nil {
		classifier, err = r.Classifier.Encode(r.Classifier.Initial(r.Spec.Seed))
	}
	last := r.Phases[len(r.Phases)-1]
	attacked := last.About().Mechanisms[mechanism]
	// upTo calls add for the attacked mechanism, which m stands for, after all that it may build on.
	upTo := func(m plan.Mechanism, add func(phase.Phase, plan.Mechanism) error) error {
		m.Phase = attacked.Phase
		for _, p := range r.Phases {
			for _, before := range p.About().Mechanisms {
				if before == attacked {
					return add(p, m)
				}
				if p.About().HeldOut() == last.About().HeldOut() {
					if err := add(p, before); err != nil {
						return err
					}
				}
			}
		}
		return nil
	}
	return audit.Training{
		Dim: attacked.Dim, Arithmetic: choice.Current().Kind(),
		NewTask: func(m plan.Mechanism) (t worker.Task, err error) {
			w := phase.Worker{Data: InStudies(r, data), Units: dataset.Grouped(unitOf), Device: choice.Current(), Threads: 1, Attributes: Attributes(r, data), Annotation: Annotations(r.Regions, data)}
			err = upTo(m, func(p phase.Phase, m plan.Mechanism) (err error) {
				t, err = p.Task(m, new(w))
				return err
			})
			return t, err
		},
		NewLearner: func(m plan.Mechanism) (coordinator.Learner, error) {
			var l phase.Learner
			c := phase.Coordinator{Classifier: classifier}
			err := upTo(m, func(p phase.Phase, m plan.Mechanism) (err error) {
				l, err = p.Learner(m, new(c))
				c.Earlier = append(c.Earlier, l)
				return err
			})
			return l, err
		},
	}, err
}
