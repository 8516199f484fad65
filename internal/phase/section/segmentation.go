package section

import (
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
)

// Segmentation says how a segmenter that learned from the synthetic pairs alone does on real ones.
type Segmentation struct {
	// Verdict is BeatsFixedMask, LikeFixedMask or TooFewUnits.
	Verdict Verdict `json:"verdict"`
	// Dice measures the segmenter, on all kinds of region together. Fixed measures the best mask that ignores the
	// image. Either is absent where the number of units is too small for the noise.
	Dice  *Dice `json:"dice,omitempty"`
	Fixed *Dice `json:"dice_of_fixed_mask,omitempty"`
	// Kinds has a Dice for each kind of region, if there are several.
	Kinds []KindDice `json:"kinds,omitempty"`
}

// The verdicts on masks; docs/labels.md#masks-and-boxes has their thresholds.
const (
	BeatsFixedMask Verdict = "better than a fixed mask"
	LikeFixedMask  Verdict = "hardly better than a fixed mask, or worse"
)

// Dice is a mean over units. Its standard error includes both noise and sampling.
type Dice struct {
	Value float64 `json:"value"`
	Error float64 `json:"error"`
}

func (d *Dice) String() string {
	if d == nil {
		return "too few held-out units"
	}
	return fmt.Sprintf("%.2f ± %.2f", d.Value, d.Error)
}

// KindDice is the Dice of one kind of region.
type KindDice struct {
	Name string `json:"name"`
	Dice *Dice  `json:"dice,omitempty"`
}

// Sentence is the Dice beside that of the fixed mask.
func (s *Segmentation) Sentence() string {
	switch {
	case s.Dice == nil:
		return "too few held-out units to measure a Dice"
	case s.Fixed == nil:
		return "Dice " + s.Dice.String()
	}
	return fmt.Sprintf("Dice %v; the best fixed mask gives %v", s.Dice, s.Fixed)
}

// Warning is "" if the segmenter clearly beats the fixed mask.
func (s *Segmentation) Warning() string {
	switch s.Verdict {
	case LikeFixedMask:
		return "The pairs teach a small segmenter little or nothing beyond where regions usually lie. A pretrained one may learn more from them."
	case TooFewUnits:
		return "There are too few held-out units to tell whether the pairs teach more than where regions usually lie."
	}
	return ""
}

// Text is the rows and the warning for a terminal; "" for nil.
func (s *Segmentation) Text() string {
	if s == nil {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, SummaryLine, "regions in real images", s.Sentence())
	for _, k := range s.Kinds {
		fmt.Fprintf(&b, SummaryLine, "  "+terminal.Harmless(k.Name), k.Dice)
	}
	if warning := s.Warning(); warning != "" {
		fmt.Fprintf(&b, "  %s\n", warning)
	}
	return b.String()
}
