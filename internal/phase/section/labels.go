package section

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
)

// Labels has a row for each label of a run with several.
type Labels []Label

// A Label is the report's row for one label. It says whether what the synthetic images teach about the label holds on
// real images.
type Label struct {
	Name    string  `json:"name"`
	Verdict Verdict `json:"verdict"`
	// Class marks the label that the classifier learns. It has an accuracy, and no AUC.
	Class bool `json:"class,omitempty"`
	// AUC measures a linear probe, among units of the same class. ByClass measures guessing from the class without the
	// image. Either is absent where there are too few units.
	AUC     *AUC `json:"auc,omitempty"`
	ByClass *AUC `json:"auc_by_class_alone,omitempty"`
}

// AUC is an area under the ROC curve. Its standard error includes both noise and sampling.
type AUC struct {
	Value float64 `json:"value"`
	Error float64 `json:"error"`
}

func (a AUC) String() string { return fmt.Sprintf("%.2f ± %.2f", a.Value, a.Error) }

// A Verdict says whether the images carry a label.
type Verdict string

// The verdicts; docs/evaluation.md has their thresholds.
const (
	Carried      Verdict = "carried"
	FollowsClass Verdict = "follows from the class"
	NotCarried   Verdict = "not carried"
	TooFewUnits  Verdict = "too few held-out units to tell"
	NotMeasured  Verdict = "not measured"
)

// Sentence is the verdict with its figures.
func (l Label) Sentence() string {
	text := string(l.Verdict)
	if l.Class {
		text += "; it is the class"
	}
	if l.AUC != nil {
		text += "; AUC " + l.AUC.String()
	}
	if l.AUC != nil && l.ByClass != nil {
		text += " within a class"
	}
	if l.ByClass != nil {
		text += "; AUC " + l.ByClass.String() + " by the class alone"
	}
	return text
}

// Measured reports whether any label was tested on real images.
func (ls Labels) Measured() bool { return len(ls.with(NotMeasured)) < len(ls) }

// HasClass reports whether one of the labels is the class.
func (ls Labels) HasClass() bool {
	return slices.ContainsFunc(ls, func(l Label) bool { return l.Class })
}

func (ls Labels) with(v Verdict) (names []string) {
	for _, l := range ls {
		if l.Verdict == v {
			names = append(names, terminal.Harmless(l.Name))
		}
	}
	return names
}

// Headline counts the labels that are carried.
func (ls Labels) Headline() string {
	return fmt.Sprintf("%d of %s shown to be carried", len(ls.with(Carried)), terminal.Count(len(ls), "label"))
}

// Warnings returns sentences that name the labels which were not shown to be carried.
func (ls Labels) Warnings() (sentences []string) {
	add := func(v Verdict, before, after string) {
		if names := ls.with(v); names != nil {
			sentences = append(sentences, before+strings.Join(names, ", ")+after)
		}
	}
	add(NotCarried, "The images do not carry ", ", as far as a small model can learn from them.")
	add(FollowsClass, "The images were not shown to tell more than their class does about ", ".")
	add(TooFewUnits, "There are too few held-out units to tell whether the images carry ", ".")
	return sentences
}

// Text is the rows and warnings for a terminal.
func (ls Labels) Text() string {
	if !ls.Measured() {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, SummaryLine, "label by label", ls.Headline())
	for _, l := range ls {
		fmt.Fprintf(&b, SummaryLine, "  "+terminal.Harmless(l.Name), l.Sentence())
	}
	for _, sentence := range ls.Warnings() {
		fmt.Fprintf(&b, "  %s\n", sentence)
	}
	return b.String()
}
