package runner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/command/audit/canaries"
	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/conformance"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/method/mixture/latent"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/pretrained"
)

// A mode is a base and a kind of images that lead phases down other paths than the audit's do.
// Every method is tried in every mode. TestConformanceReachesAllPrivateCode tells when one is missing.
type mode struct {
	name       string
	latent     bool
	pixel      func(image, x, y int) int // nil: the audit's images
	collection *canaries.Collection      // in the place of pixel
	components int                       // of a mixture
	legacy     bool                      // a score and a guide as earlier releases compute them
	enlarged   bool                      // with thumbnails and little noise, for the methods that know thumbnails
	resident   bool                      // the device draws the noise and holds the sum, as a GPU does
	// instance, unless nil, takes the place of the method's Audit.
	instance func(r *phase.Run, method phase.Method, steps int) error
}

var (
	onLatents = mode{name: "latents", latent: true, components: 2}
	posed     = mode{name: "poses", pixel: shiftedBlob, components: 1, legacy: true}
	rotated   = mode{name: "rotations", pixel: rotatedStripes, components: 2, enlarged: true}
	modes     = []mode{onLatents, posed, rotated}
	// ownModes are further ones of single methods, by their packages.
	ownModes = map[string][]mode{"guide": {
		{name: "direct", pixel: shiftedBlob, instance: directGuide},
		{name: "direct by first images", pixel: shiftedBlob, instance: directGuide, legacy: true},
		{name: "direct with an encoder", pixel: shiftedBlob, instance: directGuideWithEncoder},
	}, "finetune": {{name: "resident", pixel: shiftedBlob, resident: true}}}
)

func directGuide(r *phase.Run, guide phase.Method, _ int) error {
	r.Classes, r.Spec.Direct = r.Classes[:3], &config.Direct{Kind: config.DirectGuide, Image: r.Base.Traits.Image[:]}
	r.Spec.Finetune.Steps, r.Spec.Data.NominalSize = 7, 1500 // every stage has a step, and the first ones thin the units
	if r.Encoder != nil {
		r.Spec.Finetune.Steps = 15
	}
	return r.Add(guide)
}

func directGuideWithEncoder(r *phase.Run, guide phase.Method, steps int) error {
	r.Encoder = vit.Random(1)
	return directGuide(r, guide, steps)
}

const (
	modeSide = 16
	// The sizes and classes of units repeat after six images, and each is drawn in four quarter turns.
	modePeriod = 6
	modeImages = 4 * modePeriod
)

func (m mode) device() device.Device {
	if m.resident {
		return conformance.AsResident(cpu.New())
	}
	return cpu.New()
}

// base is for colour images, unless they are latents.
func (m mode) base(t *testing.T) *pretrained.Base {
	if m.latent {
		b, err := pretrained.Load(latentBase(t, 1))
		must(t, err)
		b.Traits.Image, b.Config = [3]int{1, 32, 32}, b.Config.Resized(4, 4)
		return b
	}
	transform := dataset.Transform{Resize: [2]int{modeSide, modeSide}, Channels: dataset.RGB}
	images, err := transform.Apply(tinyImages(t, 3, 1))
	must(t, err)
	return untrained(t, strings.Replace(fmt.Sprintf(tinyPretrainConfig, true), "sample_size: 8", fmt.Sprint("sample_size: ", modeSide), 1), images)
}

// shiftedBlob is one object in varying places, which registration explains.
func shiftedBlob(image, x, y int) int {
	dx, dy := 2*x-13-image%5, 2*y-12-image%7
	return 250 * 60 / (60 + dx*dx + dy*dy)
}

// rotatedStripes have no upright, and differ in their contrast.
func rotatedStripes(image, x, y int) int {
	for range image / modePeriod {
		x, y = y, modeSide-1-x
	}
	kind := image % modePeriod
	return 20 + (40+35*kind)*((5*x+kind*y+3*kind)/17%2)
}

// images are the mode's, in the run's shape.
func (m mode) images(t *testing.T, r *phase.Run) dataset.Dataset {
	if m.collection != nil {
		images, err := m.collection.Images(specimenImages / m.collection.UnitSize())
		must(t, err)
		return images
	}
	if m.pixel == nil {
		images, err := specimen.Images(r, specimenImages)
		must(t, err)
		return images
	}
	c, h, w := r.Base.Traits.Image[0], r.Base.Traits.Image[1], r.Base.Traits.Image[2]
	pixels := make([]uint8, modeImages*c*h*w)
	for i := range pixels {
		pixels[i] = uint8(m.pixel(i/(c*h*w), i%w, i/w%h) * (4 - i/(h*w)%c) / 4)
	}
	images, err := dataset.NewMemory(c, h, w, drawn.ShapeNames(), pixels, make([]uint16, modeImages))
	must(t, err)
	return images
}

// subject is the audit's specimen on the mode's base.
func (m mode) subject(t *testing.T, audit *subject) *subject {
	method, base := audit.method, m.base(t)
	s := newSubject(t, phase.Method{Audit: func(r *phase.Run, steps int) error {
		if r.Base = base; m.instance != nil {
			return m.instance(r, method, steps)
		}
		must(t, method.Audit(r, steps))
		switch {
		case r.Base != base && r.Classifier == nil: // the audit took a base of its own
			r.Base, r.Phases = base, nil
		case m.enlarged && (r.Spec.Guide != nil || r.Spec.Mixture != nil && !r.Spec.Mixture.ForLatents()) && audit.name != "region":
			general, err := pretrained.Load(pretrained.General)
			must(t, err)
			r.Base, err = general.ForThumbnails(base.Traits.Image[:], []int{modeSide / 2, modeSide / 2})
			must(t, err)
			// The guide then has all its statistics, and its first steps take half of the units.
			r.Spec.Data.NominalSize, r.Spec.Privacy.Epsilon, r.Phases = 3000, 80, nil
		case m.enlarged && audit.name == "region": // it then reads half of the units
			r.Spec.Data.NominalSize, r.Phases = 16_000, nil
		case r.Spec.Mixture.ForLatents() || r.Spec.Mixture != nil && !m.latent:
			r.Spec.Mixture.Components, r.Phases = m.components, nil
		default:
			return nil
		}
		return r.Add(method)
	}})
	if s.mode = m; m.legacy && s.name == "score" {
		s.mechanisms[s.own].Dim = task.ScoreDim
	}
	s.SelectByFirstImage = m.legacy
	s.addHeadroom()
	return s
}

// modes returns the modes in which the specimen's method is tried.
func (s *subject) modes() []mode { return slices.Concat(modes, ownModes[s.name]) }

// eachMode runs a subtest for every registered method, as the audit has it and in every mode, and optionally for what init writes.
func eachMode(t *testing.T, withInit bool, test func(*testing.T, *subject)) {
	full := testtier.Full(t)
	if withInit {
		eachInit(t, test)
	}
	eachMethod(t, func(t *testing.T, s *subject) {
		t.Run("audit", func(t *testing.T) { test(t, s) })
		for _, v := range s.method.Variants {
			t.Run(v.Attack.Name, func(t *testing.T) { test(t, newSubject(t, v)) })
		}
		if !full {
			return
		}
		for _, m := range s.modes() {
			t.Run(m.name, func(t *testing.T) { test(t, m.subject(t, s)) })
		}
	})
}

// The mixture chooses its registration from the released sums, so the images must lead it there.
func TestModesChooseTheMixturesRegistration(t *testing.T) {
	testtier.Need(t, "is about the modes of the mixture for latents")
	t.Parallel()
	for _, m := range []mode{posed, rotated} {
		for _, grouped := range []bool{false, true} {
			s := m.subject(t, newSubject(t, latent.Method))
			fit := s.learners(t)[0].(*phase.Fit)
			for _, r := range s.releases(t, s.populate(t, grouped), cpu.New()) {
				must(t, fit.Apply(uint64(r.step), r.sum))
			}
			file, err := fit.Encode()
			must(t, err)
			tensors, _, err := safetensors.Decode(file)
			must(t, err)
			tensor := func(name string) []float32 {
				return tensors[slices.IndexFunc(tensors, func(t safetensors.Tensor) bool { return t.Name == name })].Data
			}
			oriented, pose := tensor("oriented")[0] != 0, tensor("means")[len(tensor("frequencies"))]
			if oriented != (m.name == rotated.name) || pose == 0 {
				t.Errorf("%s, grouped %v: oriented is %v, and the mean pose begins with %v", m.name, grouped, oriented, pose)
			}
		}
	}
}
