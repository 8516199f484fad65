package mixture

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// spec is the public shape of a mixture.
type spec struct {
	Shape       [3]int                     `json:"shape"` // of a thumbnail
	Blocks      map[string]json.RawMessage `json:"blocks"`
	Classes     int                        `json:"classes"`
	Components  int                        `json:"components"`
	Varying     int                        `json:"varying"`     // so many terms have a covariance
	Covariances int                        `json:"covariances"` // so many groups of components have a covariance of their own
	Local       int                        `json:"local"`       // a group's covariance spans so many principal axes
	Findings    bool                       `json:"findings,omitempty"`
	Blobs       [3]int                     `json:"blobs,omitzero"` // the shape of the images, if blobs are sought in them
	Attributes  attributes.Schema          `json:"attributes,omitempty"`

	blocks []*block
	terms  int // of a code
}

// The most components, and the most terms with a covariance. Source: limits on the length of a sum.
const maxComponents, maxVarying = 64, 192

// choose returns the largest mixture that a signal supports. The signal is the units over the noise of all steps
// together.
func choose(r *phase.Run, signal float64) (s spec, ok bool) {
	// The mixture's effective size that is set aside for k-means, and that each component then takes. Source: trials on the sets of tools/suite.py.
	const firstComponent, component = 500, 150
	// The effective size for each term with a covariance, for each group with its own, and for each axis of that.
	// Source: trials on the sets of tools/suite.py.
	const varying, covariance, local = 16, 600, 150
	// The effective size for each class from which findings are sought. Source: with less, a detector follows the noise.
	const finding = 300
	paid := func(n float64, least, most int) int { return min(max(int(n), least), most) }
	s = spec{Shape: r.Base.Thumbnails().Traits.Image, Blocks: map[string]json.RawMessage{}, Classes: len(r.Classes), Attributes: r.Attributes}
	s.Components = cmp.Or(r.Spec.Mixture.Components, paid((signal-firstComponent)/component, 1, maxComponents))
	for _, k := range kinds {
		if settings := k.choose(r, s, signal); settings != nil {
			s.Blocks[k.name], _ = json.Marshal(settings) // else it does not open
		}
	}
	ok = s.open()
	s.Varying = min(paid(signal/varying, 32, maxVarying), s.terms)
	s.Covariances, s.Local = paid(signal/covariance, 1, s.Components), min(paid(signal/local, 16, maxVarying/2), s.Varying)
	s.Findings = s.finding().Map.Valid() && s.Classes > 1 && r.Regions.Empty() && signal >= float64(finding*s.Classes)
	if s.Findings && r.Spec.Mixture.Blobs {
		image := r.Base.Codec().Image
		s.Blobs = [3]int{image.C, image.H, image.W}
	}
	return s, ok && s.valid()
}

// open builds the blocks from their settings, and reports whether these are valid.
func (s *spec) open() bool {
	if i := s.shape(); i.C != 1 && i.C != 3 || min(i.H, i.W) < 1 || max(i.H, i.W) > statistics.MaxSide || s.Blocks[thumbnailName] == nil {
		return false
	}
	for _, k := range kinds {
		if settings, ok := s.Blocks[k.name]; ok {
			b := k.open(*s, settings)
			if b == nil {
				return false
			}
			b.name, b.from, b.to = k.name, s.terms, s.terms+b.terms
			s.blocks, s.terms = append(s.blocks, b), b.to
		}
	}
	return len(s.blocks) == len(s.Blocks)
}

func (s spec) valid() bool {
	return min(s.Classes, s.Covariances, s.Local) >= 1 && s.Classes <= 1<<16 && s.Covariances <= s.Components && s.Components <= maxComponents &&
		s.Local <= s.Varying && s.Varying <= min(s.terms, maxVarying) && (!s.Findings || s.finding().Map.Valid()) &&
		(!s.hasBlobs() || s.Findings && s.Blobs[0] == s.Shape[0] && min(s.Blobs[1], s.Blobs[2]) >= 1)
}

func (s spec) shape() device.Shape { return device.Shape{C: s.Shape[0], H: s.Shape[1], W: s.Shape[2]} }

// onDevice returns the index of the block that has a network, or -1.
func (s spec) onDevice() int {
	return slices.IndexFunc(s.blocks, func(b *block) bool { return b.network != nil })
}

func (s spec) String() string {
	return fmt.Sprintf("a mixture of %s over %s, shared by all classes", terminal.Count(s.Components, "Gaussian"), s.subject())
}

func (s spec) subject() string {
	var subjects []string
	for _, b := range s.blocks {
		subjects = append(subjects, b.subject)
	}
	return strings.Join(subjects, " and ")
}

// A sample is decoded blocks, by their names.
type sample = map[string][]float32

func (s spec) decode(code []float32) sample {
	x := sample{}
	for _, b := range s.blocks {
		x[b.name] = b.decode(b.of(code))
	}
	return x
}
