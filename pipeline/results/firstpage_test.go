package results

import (
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/testkit/browser"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/privacy"
)

// fullestReport has the longest first page.
func fullestReport(t *testing.T) (*Report, *privacy.Statement) {
	r, s := hostileReport(t, false)
	long := func(n int) string { return strings.Repeat("Wide Words ", n)[:n] }
	r.Name, r.EndedShort, r.Gallery = long(64), []ShortPhase{{"finetune", 1, 2}}, NewGallery(noiseOf(t, 36, 8, hostile), 36)
	r.Score.ByClass.BalancedAccuracy, r.Score.ByClass.Interval, r.Score.ByClass.Measured = new(0.6), &section.Interval{0.501, 0.689}, 2
	r.Score.Private = new(*r.Score)
	r.Segmentation.Fixed, r.Labels[3].AUC = r.Segmentation.Dice, &AUC{Value: 0.9, Error: 0.1}
	s.Unit, s.UnitRule, s.RunID, s.EarlierAdapters = "group", long(999), strings.Repeat("0", 32), []string{"x"}
	s.Membership = privacy.Membership{{FalsePositiveRate: 0.01, TruePositiveRate: 0.251}}
	s.Domain, s.Sites = new(privacy.Domain), &privacy.Sites{Names: hostile, Trusted: 2}
	s.Settings = &privacy.Settings{
		About: long(500), Owner: long(100), Contact: long(100), Licence: long(200), Withdrawal: long(200), ClassNames: []string{long(999), ""},
	}
	s.Checks = privacy.NewChecks(nil)
	s.Several = privacy.Several{{Units: 2, Epsilon: 19.91}, {Units: 5, Epsilon: 100}, {Units: 20, Epsilon: 1000}}
	r.Date = "2026-03-01"
	return r, s
}

func declarePersons(s *privacy.Statement) {
	s.UnitDeclared = "person"
	s.Checks = privacy.NewChecks(s.Checks.NotEnforced)
}

func betterDirectClassifier(r *Report) {
	r.Score.Private.ByClass = new(*r.Score.ByClass)
	r.Score.Private.ByClass.BalancedAccuracy = new(0.95)
}

func TestEveryCheckHasPlainWords(t *testing.T) {
	for _, name := range privacy.NewChecks(nil).NotEnforced {
		if mistakes[name] == "" {
			t.Errorf("the check %s has none", name)
		}
	}
}

// A plan has read no file, so it cannot say yet that persons are protected.
func TestThePlannedPagePromisesNoMoreThanItKnows(t *testing.T) {
	r, s := fullestReport(t)
	declarePersons(s)
	s.Domain = nil
	content, err := r.BoardPage(s, Outlook{})
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{
		"is to protect each person": true, "2026-03-01": true, "has found no limit": true, "How to withdraw": true,
		"Each person is protected": false, "did not contradict": false, "60.0 %": false,
	} {
		if strings.Contains(string(content), text) != want {
			t.Errorf("%q: want %v in\n%s", text, want, content)
		}
	}
}

func TestTheFirstPageIsForAnEthicsBoard(t *testing.T) {
	for _, c := range []struct {
		change      func(*Report, *privacy.Statement)
		says, never string
	}{
		{func(*Report, *privacy.Statement) {}, "60.0 % (50 to 69 %) of them", "Each person is protected"},
		{func(*Report, *privacy.Statement) {}, "at most 26 in 100", "<img"},
		{func(*Report, *privacy.Statement) {}, "by 0.60 (0.34 to 0.86)", "has not said"},
		{func(_ *Report, s *privacy.Statement) { s.Settings.About = "" }, "has not said here what this is for", "images says:"},
		{func(_ *Report, s *privacy.Statement) { s.Settings.About = "<i>x" }, "&lt;i&gt;x", "<i>"},
		{func(_ *Report, s *privacy.Statement) { declarePersons(s) }, "Each person is protected", "does not stop"},
		{func(_ *Report, s *privacy.Statement) { s.UnitDeclared = "person" }, "nothing is promised for whole persons", "Each person"},
		{func(*Report, *privacy.Statement) {}, "a person who counts several times", "passed"},
		{func(_ *Report, s *privacy.Statement) { s.Unit = "image" }, "20.0 for 2 images, 100.0 for 5 images, 1000.0 for 20 images", "groups"},
		{func(_ *Report, s *privacy.Statement) { s.Settings.Contact = "<a@b>" }, "&lt;a@b&gt;", "not stated"},
		{func(_ *Report, s *privacy.Statement) { s.Settings.Withdrawal = "" }, "Ask the owner", "The owner says"},
		{func(r *Report, _ *privacy.Statement) { betterDirectClassifier(r) }, "The accuracy of the synthetic-trained classifier is poor. The direct classifier", "direct classifier is poor"},
		{func(_ *Report, s *privacy.Statement) { s.Unit = "image" }, "not each person", "A group is"},
		{func(_ *Report, s *privacy.Statement) { s.Domain.Overdrawn = true }, "exceeded their limit", "has limited"},
		{func(r *Report, _ *privacy.Statement) { r.Score, r.Segmentation, r.Labels = nil, nil, nil }, "That is not known", "For developing"},
		{func(r *Report, _ *privacy.Statement) { r.Direct = true }, "holds no images", "anatomy"},
		{func(*Report, *privacy.Statement) {}, "anatomy included, is invented", "holds no images"},
	} {
		r, s := fullestReport(t)
		c.change(r, s)
		content, err := r.HTML(s, nil)
		_, body, _ := strings.Cut(string(content), "<body")
		first, _, _ := strings.Cut(body, "</section>")
		if err != nil || !strings.Contains(first, c.says) || strings.Contains(first, c.never) {
			t.Fatalf("want %q and no %q (%v):\n%s", c.says, c.never, err, first)
		}
	}
}

// The bounds p of Wilson's interval solve (share - p)² = z² p (1 - p) / n.
func TestADirectRunWithoutAClassIsToldByItsCurves(t *testing.T) {
	r, s := fullestReport(t)
	good := &section.Figure{Value: 0.9, Interval: section.Interval{0.8, 1}}
	poor := &section.Figure{Value: 0.625, Interval: section.Interval{0.5, 0.75}}
	rows := []section.Curve{{AUC: good, Sensitivity: good}, {AUC: poor, Sensitivity: poor}, {}}
	direct := &Report{Name: r.Name, Direct: true, Curves: &Curves{Specificity: 0.9, Rows: rows}}
	said := strings.Join(firstPage{Report: direct, Statement: s}.GoodFor(), " ")
	if !strings.Contains(said, "(0.50 to 0.75)") || direct.Unmeasured() {
		t.Error(said)
	}
}

func TestWilsonsInterval(t *testing.T) {
	interval := wilson(0.9, 40)
	for _, p := range interval {
		if z := math.Abs(0.9-p) / math.Sqrt(p*(1-p)/40); math.Abs(z-section.IntervalZ) > 1e-9 || interval[0] >= interval[1] {
			t.Errorf("%v is %v standard deviations away", p, z)
		}
	}
}

func TestTheFirstPageFitsOneSheet(t *testing.T) {
	testtier.Need(t, "opens a browser")
	r, s := fullestReport(t)
	fitsOneSheet(t, r, s)

	// This is the fullest page in the usual print.
	r.Segmentation = nil
	r.Labels = nil
	s.Checks.NotEnforced = []string{"people"}
	s.Settings = &privacy.Settings{About: s.Settings.About}
	for (firstPage{Report: r, Statement: s, Settings: s.Settings}).Dense() {
		s.Settings.About = s.Settings.About[1:]
	}
	fitsOneSheet(t, r, s)
}

func fitsOneSheet(t *testing.T, r *Report, s *privacy.Statement) {
	content, err := r.HTML(s, nil)
	path := filepath.Join(t.TempDir(), PageFile)
	if err == nil {
		err = os.WriteFile(path, content, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	tab := browser.Open(t)
	tab.Visit("file://"+path, "document.images.length")
	var removed bool
	tab.Eval(`(document.querySelectorAll(".first ~ *").forEach(e => e.remove()), true)`, &removed)
	for paper, inches := range map[string][2]float64{"A4": {8.27, 11.69}, "Letter": {8.5, 11}} {
		if n := len(regexp.MustCompile(`/Type\s*/Page\b`).FindAll(tab.Print(inches[0], inches[1]), -1)); n != 1 {
			t.Errorf("it takes %d sheets of %s", n, paper)
		}
	}
}
