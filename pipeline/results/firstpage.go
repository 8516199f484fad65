package results

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"math"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/pipeline/privacy"
)

//go:embed firstpage.html
var firstPageText string

//go:embed board.html
var boardText string

// unfit is said on the report's first page and in every data set card.
const unfit = "All that these images show, any anatomy included, is invented. They are unfit for diagnosis, and for teaching people."

// firstPage puts a report into plain words. It shortens every name and list, so that it always fits one sheet.
type firstPage struct {
	*Report
	Statement *privacy.Statement // nil in test mode
	Settings  *privacy.Settings  // nil in test mode
	Planned   bool               // the run has not begun
	Outlook   Outlook
}

// Outlook is what the owner's ledger says of a planned run.
type Outlook struct {
	Refused bool
	Repeats bool // it has a run of the same config
}

// BoardPage returns the first page as a file of its own, for a run that is only planned. The statement has what the
// run will promise, and the report has its name, its date and what it will make.
func (r *Report) BoardPage(planned *privacy.Statement, outlook Outlook) ([]byte, error) {
	var b bytes.Buffer
	page := firstPage{Report: r, Statement: planned, Settings: planned.Settings, Planned: true, Outlook: outlook}
	err := pageTemplate.ExecuteTemplate(&b, "board", page)
	return b.Bytes(), err
}

// First returns the first page.
func (p page) First() firstPage {
	first := firstPage{Report: p.Report, Statement: p.Statement}
	if p.Statement != nil {
		first.Settings = p.Statement.Settings
	}
	return first
}

// Dense reports whether the page has so much text of its own that it needs smaller print to fit one sheet.
func (p firstPage) Dense() bool {
	const roomAtUsualSize = 1200 // bytes
	s := p.Settings
	if s == nil {
		return false
	}
	texts := append(p.GoodFor(), s.About, s.Owner, s.Contact, s.Licence, s.Withdrawal, p.ClassList(), p.Declared(), p.Unchecked())
	return len(strings.Join(texts, "")) > roomAtUsualSize
}

func shorten(text string, most int) string {
	if letters := []rune(text); len(letters) > most {
		return string(letters[:most]) + "…"
	}
	return text
}

// Earlier tells of the runs that came before a planned one; "" if there are none.
func (p firstPage) Earlier() string {
	d := p.Statement.Domain
	if d == nil || len(d.Runs) == 0 {
		return ""
	}
	text := "The owner has recorded " + terminal.Count(len(d.Runs), "earlier run") + " on these images"
	if d.EpsilonSpent != nil {
		text += ", with ε = " + privacy.Up(float64(*d.EpsilonSpent)) + " spent"
	}
	return text + ". The figures below are of the planned run alone, and come on top of that."
}

// ClassList names the classes, if there are several.
func (p firstPage) ClassList() string {
	if p.Settings == nil || len(p.Settings.ClassNames) < 2 {
		return ""
	}
	return shorten(strings.Join(p.Settings.ClassNames, ", "), 120)
}

// One is what the guarantee protects, in a word.
func (p firstPage) One() string {
	switch {
	case p.Statement.ProtectsPersons():
		return "person"
	case p.Statement.Unit == "image":
		return "image"
	}
	return "group of images"
}

// Who says who is protected. A plan has not seen the files, which may contradict its owner.
func (p firstPage) Who() string {
	switch one := p.One(); {
	case one == "person" && p.Planned:
		return "The run is to protect each person, with all their images."
	case one == "person":
		return "Each person is protected, with all their images."
	case one == "image":
		return "Each single image is protected, not each person."
	}
	return "Each group of images is protected as a whole."
}

// Declared says what Who rests on.
func (p firstPage) Declared() string {
	s := p.Statement
	declaration := "that nobody has more than one image"
	rule := ""
	if s.Unit != "image" {
		declaration = "that all images of a person are in one group"
		rule = "A group is " + shorten(cmp.Or(s.UnitRule, "what the owner has put together"), 130) + ". "
	}
	switch {
	case s.ProtectsPersons() && p.Planned:
		return rule + "This rests on the owner's declaration " + declaration + ". The run will not start if it finds that the files contradict that."
	case s.ProtectsPersons():
		return rule + "This rests on the owner's declaration " + declaration + ". A search of the files, which can miss things, did not contradict that."
	case s.UnitDeclared == "person":
		return rule + "The owner declares " + declaration + ". The files are not held to that, so nothing is promised for whole persons."
	}
	text := rule + "Somebody with several " + p.units() + " is protected less."
	if s.UnitDeclared == "" {
		return text + " The owner has not declared whether there is such a person."
	}
	return text + " The owner chose this, or the images are not of people."
}

func (p firstPage) units() string {
	if p.Statement.Unit == "image" {
		return "images"
	}
	return "groups"
}

// Several gives the ε of people with several units; "" if the statement has none.
func (p firstPage) Several() string {
	if p.Statement.Several == nil {
		return ""
	}
	return "A person with several " + p.units() + " has a larger ε: " + p.Statement.Several.Of(p.units()) + "."
}

// mistakes says what each check that a config can overrule looks for.
var mistakes = map[string]string{
	"blank":        "blank images",
	"copies":       "copies of an image",
	"delta":        "too large a δ",
	"empty_class":  "an empty class",
	"grouping":     "a faulty grouping",
	"masks":        "misread masks",
	"noise":        "too much noise to learn",
	"nominal_size": "fewer images than declared",
	"people":       "a person who counts several times",
	"scouts":       "by-products of scans",
	"unit_names":   "class names that name people",
}

// Unchecked lists what the checks that were not enforced look for.
func (p firstPage) Unchecked() string {
	if p.Statement.Checks == nil {
		return ""
	}
	var all []string
	for _, name := range p.Statement.Checks.NotEnforced {
		all = append(all, cmp.Or(mistakes[name], name))
	}
	return strings.Join(all, "; ")
}

// FoundOf100 is the true positive rate at a false positive rate of 1 %, rounded up.
func (p firstPage) FoundOf100() int {
	return int(math.Ceil(100 * p.Statement.Membership[0].TruePositiveRate))
}

// GoodFor says in a few paragraphs what was measured on real images.
func (p firstPage) GoodFor() (paragraphs []string) {
	if p.Planned {
		return []string{"That is not known before the run. At best, the result serves for developing and trying out software."}
	}
	if p.Failure != nil {
		return []string{"Nothing: " + p.Failure.Headline() + "."}
	}
	const tested = "was tested on real images that had been kept out of training."
	learner := "A small program, the synthetic-trained classifier, learned from the synthetic images alone, and "
	if p.Direct {
		learner = "The direct classifier "
	}
	var found []string
	for _, sentence := range []string{p.accuracy(), p.overlap(), p.labels(), p.curves()} {
		if sentence != "" {
			found = append(found, sentence)
		}
	}
	if found == nil {
		return []string{"That is not known: nothing could be measured on real images."}
	}
	paragraphs = []string{"For developing and trying out software. " + learner + tested + " " + strings.Join(found, " ")}
	note := "Each range is a 99 % interval. The figures hold for images like the owner's, and may be worse for those of other places or devices."
	if len(p.EndedShort) > 0 {
		note += " The run ended before it had taken all its steps."
	}
	return append(paragraphs, note)
}

// accuracy is "" if none was measured.
func (p firstPage) accuracy() (text string) {
	s := p.Score
	switch {
	case s != nil && s.Balanced():
		c := s.ByClass
		text = fmt.Sprintf("It named the right class for %s of them, counting each class alike. Guessing gives %.3g %%.",
			section.WithError(*c.BalancedAccuracy, c.Error, c.Interval), 100/float64(c.Measured))
		if c.Measured < len(c.Classes) {
			text += fmt.Sprintf(" Only %d of the %d classes were large enough to be measured.", c.Measured, len(c.Classes))
		}
	case s != nil && s.Accuracy != nil:
		text = "It named the right class for " + section.WithError(*s.Accuracy, s.Error, s.Interval) + " of them."
		if c := s.ByClass; c != nil && c.MajorityAccuracy != nil {
			text += " Always naming the most common class gives " + section.Percent(*c.MajorityAccuracy) + "."
		}
	case len(p.Classifiers) > 0 && p.Classifiers[0].Test != nil:
		test := p.Classifiers[0].Test
		return "It named the right class for " + section.WithError(test.Right, 0, wilson(test.Right, test.Images)) + " of them."
	default:
		return ""
	}
	text += verdict(p.subject(), s)
	if own := s.Private; own != nil && own.Balanced() {
		text += " The direct classifier in this folder, which learned from the real images, reached " + section.WithError(*own.ByClass.BalancedAccuracy, own.ByClass.Error, own.ByClass.Interval) + "."
		text += verdict(directClassifier, own)
	}
	return text
}

// verdict is a further sentence on a score that is inconclusive or poor, and else "".
func verdict(subject string, s *Score) string {
	switch {
	case s.Inconclusive():
		return " The test does not show that " + subject + " has learned anything."
	case s.Poor():
		return " The accuracy of " + subject + " is poor."
	}
	return ""
}

// wilson is Wilson's score interval for a share of n exact trials.
func wilson(share float64, n int) *section.Interval {
	k := section.IntervalZ * section.IntervalZ / float64(n)
	spread := math.Sqrt(k*share*(1-share) + k*k/4)
	return &section.Interval{max(0, (share+k/2-spread)/(1+k)), min(1, (share+k/2+spread)/(1+k))}
}

// withInterval writes a figure between 0 and 1 that has a standard error.
func withInterval(value, deviation float64) string {
	spread := section.IntervalZ * deviation
	return fmt.Sprintf("%.2f (%.2f to %.2f)", value, max(0, math.Floor(100*(value-spread))/100), min(1, math.Ceil(100*(value+spread))/100))
}

func (p firstPage) overlap() string {
	s := p.Segmentation
	if s == nil || s.Dice == nil {
		return ""
	}
	text := "The regions that a program outlined after learning from the synthetic images overlap the true ones by " + withInterval(s.Dice.Value, s.Dice.Error) + ", where 1 is perfect."
	if s.Fixed != nil {
		text += fmt.Sprintf(" Always outlining the same region gives %.2f.", s.Fixed.Value)
	}
	return text
}

// curves gives the worst AUC of a direct run that has no class, and so no accuracy.
func (p firstPage) curves() string {
	if !p.Direct || p.Score != nil || !p.Curves.Measured() {
		return ""
	}
	var worst *section.Figure
	for _, row := range p.Curves.Rows {
		if row.AUC != nil && (worst == nil || row.AUC.Value < worst.Value) {
			worst = row.AUC
		}
	}
	return "On a scale from 0.5 for guessing to 1, the lowest result among the labels that could be measured was " + worst.Decimal() + "."
}

// labels gives the best and the worst of the further labels.
func (p firstPage) labels() string {
	var best, worst *section.AUC
	for _, l := range p.Labels {
		if l.AUC != nil && (best == nil || l.AUC.Value > best.Value) {
			best = l.AUC
		}
		if l.AUC != nil && (worst == nil || l.AUC.Value < worst.Value) {
			worst = l.AUC
		}
	}
	if best == nil {
		return ""
	}
	text := "On a scale from 0.5 for guessing to 1, one label was recognised with " + withInterval(best.Value, best.Error)
	if best != worst {
		text += " at best, and another with " + withInterval(worst.Value, worst.Error) + " at worst"
	}
	return text + "."
}
