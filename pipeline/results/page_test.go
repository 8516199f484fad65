package results

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/charts"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/pipeline/privacy"
)

// hostile are class names that try to leave their place.
var hostile = []string{`<script>alert(1)</script>`, `"><img src=http://evil>`, "{{.Secret}}", "Čáp", "鶴", "\u202eevil", "' onload='x", "</title><b>"}

// hostileReport is a report of everything that a report can hold.
func hostileReport(t *testing.T, public bool) (*Report, *privacy.Statement) {
	t.Helper()
	labels := make([]uint16, len(hostile))
	predicted := make([]int, len(hostile))
	for i := range labels {
		labels[i], predicted[i] = uint16(i), i/2
	}
	scores := section.NewScores(labelled(t, hostile, labels...), predicted, hostile)
	accuracy, epsilon := 0.625, 1.5
	r := &Report{
		Name: "cats", EpsilonBudget: 10, Delta: 1e-5, SyntheticImages: 8, BaselineImages: 4, Device: hostile[0], Base: hostile[1],
		Settings: "seed: 1 # " + hostile[0], Seconds: map[string]float64{"sample": 12.25}, SamplesPerSec: 3,
		Prototypes:  &Prototypes{EpsilonAlone: &epsilon, Clusters: 2, Rounds: 3},
		Classifiers: []*Classifier{{Name: "cnn", Network: "CNN", Epochs: 9, ChosenEpoch: 7, HeldOut: scores}},
	}
	r.Labels = Labels{{Name: "finding", Class: true, Verdict: Carried}, {Name: "nuclear_cytoplasmic_ratio", Verdict: TooFewUnits}}
	for i, v := range []Verdict{NotCarried, FollowsClass} {
		r.Labels = append(r.Labels, Label{Name: hostile[i], Verdict: v, AUC: &AUC{Value: 0.51, Error: 0.02}, ByClass: &AUC{Value: 0.5 + 0.4*float64(i), Error: 0.01}})
	}
	r.Segmentation = &Segmentation{Verdict: TooFewUnits, Dice: &Dice{Value: 0.6, Error: 0.1}, Kinds: []KindDice{{Name: hostile[0], Dice: &Dice{Value: 0.6, Error: 0.1}}, {Name: hostile[1]}}}
	s := &privacy.Statement{EpsilonGranted: 8.2, EpsilonSpent: 7.5, EpsilonBudget: 8.2, Delta: 1e-5, Adjacency: "add-remove", Unit: "image", DataPublic: public}
	if public {
		r.Classifiers[0].Test, r.ClassifierAccuracy = scores, &scores.Right
		r.RealAccuracy, r.BaseAccuracy, r.PublicOnlyAccuracy, r.NearestCentroidAccuracy = &accuracy, &accuracy, &accuracy, &accuracy
		r.Prototypes.Accuracy, r.Prototypes.AdapterAccuracy, r.Prototypes.BothAccuracy = &accuracy, &accuracy, &accuracy
	} else {
		r.Score = section.NewScore(5, 3, 1)
		r.Score.ByClass = &ScoreByClass{Majority: hostile[0], MajorityAccuracy: &accuracy}
		for _, name := range hostile {
			r.Score.ByClass.Classes = append(r.Score.ByClass.Classes, NoisyRecall{Name: name})
		}
	}
	return r, s
}

// elements parses a page: its elements are closed in order, and each name is
// followed by its attributes as name=value.
func elements(t *testing.T, content []byte) (found []string, text string) {
	t.Helper()
	d := xml.NewDecoder(bytes.NewReader(content))
	d.Strict, d.AutoClose, d.Entity = false, xml.HTMLAutoClose, xml.HTMLEntity
	open := 0
	var all strings.Builder
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("the page is not well formed: %v", err)
		}
		switch e := token.(type) {
		case xml.StartElement:
			open++
			found = append(found, e.Name.Local)
			for _, a := range e.Attr {
				found = append(found, a.Name.Local+"="+a.Value)
			}
		case xml.EndElement:
			open--
		case xml.CharData:
			all.Write(e)
		}
	}
	if open != 0 {
		t.Errorf("%d elements are not closed", open)
	}
	return found, all.String()
}

// TestPageHoldsWhatNamesSayAndNothingThatTheyDo parses the page of a report whose
// names are hostile: no element, attribute or address comes from them, and each
// stands in it as text.
func TestPageHoldsWhatNamesSayAndNothingThatTheyDo(t *testing.T) {
	known := map[string]bool{"html": true, "head": true, "meta": true, "title": true, "style": true, "body": true, "h1": true, "h2": true, "section": true,
		"p": true, "b": true, "bdi": true, "figure": true, "figcaption": true, "img": true, "div": true, "table": true, "tr": true, "th": true, "td": true,
		"small": true, "ul": true, "li": true, "details": true, "summary": true, "pre": true, "svg": true, "polyline": true, "span": true, "a": true, "h3": true, "br": true}
	for _, public := range []bool{false, true} {
		r, s := hostileReport(t, public)
		r.Gallery = NewGallery(noiseOf(t, len(hostile), 4, hostile), 1)
		want := len(hostile) + 1 // the samples
		if public {
			want++ // the confusion matrix
			line := charts.Curve{X: []float64{1, 2}, Y: []float64{1, 0}}
			r.Loss = LossChart(line, line)
		}
		pictures := map[string][]byte{SamplesFile: []byte("PNG of samples"), ConfusionFile: []byte("PNG of a matrix")}
		content, err := r.HTML(s, pictures)
		if err != nil {
			t.Fatal(err)
		}
		found, text := elements(t, content)
		pictured := 0
		for _, e := range found {
			name, value, attribute := strings.Cut(e, "=")
			switch {
			case !attribute && !known[e]:
				t.Errorf("there is an element %s", e)
			case name == "src" && strings.HasPrefix(value, "data:image/png;base64,"):
				pictured++
			case name == "href" && strings.HasPrefix(value, "#"):
			case attribute && (name == "src" || name == "href" || strings.HasPrefix(name, "on") || strings.Contains(value, "evil")):
				t.Errorf("there is an attribute %s", e)
			}
		}
		if pictured != want || strings.Contains(string(content), "<polyline") != public {
			t.Errorf("%d pictures are inside, want %d", pictured, want)
		}
		for _, name := range hostile {
			if !strings.Contains(text, name) {
				t.Errorf("class %q is not in the text", name)
			}
		}
		if again, _ := r.HTML(s, pictures); !bytes.Equal(again, content) {
			t.Error("the same report gave two pages")
		}
		if got := strings.Contains(text, "real held-out images"); got != public {
			t.Errorf("data declared public %v: exact accuracies on the page: %v", public, got)
		}
	}
}

// TestPageOfLittle: reports without classifiers, prototypes or statement have pages
// too, and no figure is made up in them.
func TestPageListsTheAssumptionOnTheEncoder(t *testing.T) {
	const assumption = "holds only if the public encoder has not learned from the private images"
	r, s := hostileReport(t, false)
	s.Describe("", assumption)
	if content, err := r.HTML(s, nil); err != nil || !strings.Contains(string(content), assumption) || !strings.Contains(s.InShort(), assumption) {
		t.Errorf("%v\n%s", err, content)
	}
}

func TestThePageShowsOneEpsilon(t *testing.T) {
	r, s := hostileReport(t, false)
	r.Parts = []Part{{"mixture", 4.41}, {"finetune", 6.63}}
	s.EpsilonGranted = 8.1234
	content, err := r.HTML(s, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, text := elements(t, content)
	shown := regexp.MustCompile(`ε = [\d.]*\d`).FindAllString(text, -1)
	if !slices.Equal(slices.Compact(shown), []string{"ε = 8.13"}) || regexp.MustCompile(`4\.41|6\.63|7\.5|8\.2`).MatchString(text[strings.Index(text, "ε = "):]) {
		t.Errorf("the page says\n%s", text)
	}
}

func TestPageOfLittle(t *testing.T) {
	content, err := (&Report{Name: "x", TestMode: true}).HTML(nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	found, text := elements(t, content)
	for _, e := range found {
		if e == "img" || e == "figure" {
			t.Errorf("there is an element %s", e)
		}
	}
	if !strings.Contains(text, "nothing here is private") || strings.Contains(text, "%!") || strings.Contains(text, "<nil>") || strings.Contains(text, "recall") {
		t.Errorf("the page says\n%s", text)
	}
}

// TestMatricesAreWrittenRowByRow: report.json is for people, too.
func TestMatricesAreWrittenRowByRow(t *testing.T) {
	r, _ := hostileReport(t, true)
	content, err := r.JSON()
	if err != nil {
		t.Fatal(err)
	}
	if want := "[1, 0, 0, 0, 0, 0, 0, 0]"; !strings.Contains(string(content), want) {
		t.Errorf("no row %s in\n%s", want, content)
	}
}

// A spent ε is told rounded up, like that of the statement beside it.
func TestNoLessIsToldThanWasSpent(t *testing.T) {
	epsilon := 1.5001
	r := &Report{EpsilonSpent: &epsilon, EpsilonBudget: 2}
	if text := r.Sentence() + r.Summary("out"); strings.Count(text, "ε 1.51 of 2") != 2 {
		t.Errorf("of ε %v is told\n%s", epsilon, text)
	}
}

// Only what was computed is in a report: absent accuracies leave no zeros.
func TestReportOfPrivateDataHasNoAccuracy(t *testing.T) {
	epsilon := 1.5
	content, err := (&Report{EpsilonSpent: &epsilon}).JSON()
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(content), `_accuracy"`) || !strings.Contains(string(content), `"epsilon_spent": 1.5`) {
		t.Errorf("the report of a run without a held-out set:\n%s", content)
	}
	if content, _ = (&Report{TestMode: true}).JSON(); !strings.Contains(string(content), `"epsilon_spent": null`) {
		t.Error("in test mode, epsilon_spent should be null")
	}
	accuracy := 0.5
	report := &Report{Name: "x", EpsilonSpent: &epsilon, EpsilonBudget: 2, Delta: 1e-5, ClassifierAccuracy: &accuracy}
	for _, want := range []string{"ε 1.50 of 2", "50.0 %", "out/share/PRIVACY.md"} {
		if got := report.Summary("out"); !strings.Contains(got, want) {
			t.Errorf("the summary lacks %q:\n%s", want, got)
		}
	}
}

// TestOneIsNoPlural: small runs, of which there are many first ones, read well, too.
func TestOneIsNoPlural(t *testing.T) {
	r, s := hostileReport(t, false)
	r.Workers, r.Prototypes.Clusters, r.Prototypes.Rounds = 1, 1, 1
	content, err := r.HTML(s, nil)
	if err != nil {
		t.Fatal(err)
	}
	if want := "<p>The mean of each class, released in 1 round.</p>"; !strings.Contains(string(content), want) {
		t.Errorf("the page lacks %q", want)
	}
	if text := r.Summary("run"); !strings.Contains(text, "sampling, 1 worker\n") {
		t.Error(text)
	}
}

func TestPower(t *testing.T) {
	for x, want := range map[float64]string{1e-5: "10⁻⁵", 2.5e-7: "2.5 · 10⁻⁷", 1e-12: "10⁻¹²", 0.001: "0.001", 0: "0"} {
		if got := Power(x); got != want {
			t.Errorf("%g is written %s, want %s", x, got, want)
		}
	}
}

// labelled are n one-pixel images with the given labels.
func labelled(t *testing.T, classes []string, labels ...uint16) *dataset.Memory {
	t.Helper()
	d, err := dataset.NewMemory(1, 1, 1, classes, make([]uint8, len(labels)), labels)
	if err != nil {
		t.Fatal(err)
	}
	return d
}
