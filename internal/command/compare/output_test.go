package compare

import (
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/testkit/browser"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

func rowOf(method string, share float64, percents ...float64) Row {
	r := Row{Setting: Setting{method, 1, share}, Rule: Rule{Nominal: int(1000 * share)}}
	for _, p := range percents {
		a := p / 100
		r.Seeds = append(r.Seeds, Outcome{Accuracy: &a})
	}
	r.summarise()
	return r
}

func TestVerdicts(t *testing.T) {
	claims := judge([]Row{
		rowOf("direct", 1, 97, 97.1, 97.2), rowOf("direct", 0.1, 60, 61, 62),
		rowOf("loda", 1, 90, 90.1, 90.2), rowOf("loda", 0.1, 80, 81, 82),
		rowOf("full", 1, 90, 90.2, 90.4), rowOf("full", 0.1, 70, 82, 94),
		rowOf("loda+teacher", 1, 99), rowOf("full+teacher", 1, 10, 11),
	})
	for i, want := range []string{DoesNot, Untold, Holds, Untold, Untold, Untold} {
		if claims[i].Verdict != want {
			t.Errorf("%s, want %s", claims[i].Sentence(), want)
		}
	}
	if d := claims[2].Differences[0]; math.Abs(d.Mean-0.27) > 1e-9 {
		t.Errorf("the gain grows by %v", d.Mean)
	}
}

func TestGuessingGainsNothingWhereImagesAreFew(t *testing.T) {
	claims := judge([]Row{
		rowOf("direct", 1, 97, 97.1, 97.2), rowOf("direct", 0.01, 45, 46, 47),
		rowOf("loda", 1, 10, 11, 12), rowOf("loda", 0.01, 9, 10, 11),
	})
	if c := claims[2]; c.Verdict != DoesNot || c.Differences[0].Low <= 0 {
		t.Errorf("%s %+v", c.Sentence(), c.Differences)
	}
}

// TestIntervalIsWelchs: equal variances of 1 in three seeds each have 4 degrees of freedom, whose
// 97.5 % point is 2.776445.
func TestIntervalIsWelchs(t *testing.T) {
	a, b := rowOf("a", 1, 9, 10, 11), rowOf("b", 1, 4, 5, 6)
	d := contrast{plus: []*Row{&a}, minus: []*Row{&b}}.interval(0.05)
	if half := 0.01 * 2.776445 * math.Sqrt(2./3); math.Abs(d.Low-(0.05-half)) > 1e-7 || math.Abs(d.High-(0.05+half)) > 1e-7 {
		t.Errorf("%+v, want 0.05 ± %v", d, half)
	}
}

func TestBarsSpanTheSeeds(t *testing.T) {
	r := Results{Rows: []Row{rowOf("direct", 1, 90, 91, 95), rowOf("direct", 0.1, 50)}}
	s := r.figures()[0].plot().Series[0].Points
	if len(s) != 2 || s[0].X != 100 || math.Abs(s[1].Y-92)+math.Abs(s[1].Low-90)+math.Abs(s[1].High-95) > 1e-9 {
		t.Errorf("%+v", s)
	}
}

func withProblem(text string) *Results {
	r := &Results{Name: "a_name", Unit: "images", Delta: 1e-5, Protocol: []string{text}, Rows: []Row{
		rowOf("direct", 1, 90, 91), rowOf("direct", 0.1, 70, 72), rowOf("direct", 0.01, 30, 40),
		rowOf("loda+prototypes+public-images", 1, 80, 81), rowOf("loda+prototypes+public-images", 0.1, 75), rowOf("loda+prototypes+public-images", 0.01),
	}}
	r.Rows[5].Problem, r.Claims = text, judge(r.Rows)
	return r
}

const hostile = "<script>alert(1)</script> | [a](b) \\input{/etc/passwd} 100% $&#_^~ \x1b[2J\n# ε 猫"

// FuzzTextStaysText: whatever a problem quotes of a user's, it is no markup in any format.
func FuzzTextStaysText(f *testing.F) {
	f.Add(hostile)
	escaped := regexp.MustCompile(`\\text[a-z]+\{\}|\$\\(varepsilon|delta|pm)\$|\\[{}$&#%_]`)
	f.Fuzz(func(t *testing.T, text string) {
		if left := escaped.ReplaceAllString(latexText(text), ""); strings.ContainsAny(left, "\\{}$&#%_^~\n") {
			t.Errorf("LaTeX runs %q", left)
		}
		if left := regexp.MustCompile(`\\.`).ReplaceAllString(markdownText(text), ""); strings.ContainsAny(left, "\\<>[]|*`#\n") {
			t.Errorf("Markdown reads %q", left)
		}
		r, plain := withProblem("x"+text), withProblem("x")
		page, err := r.page(r.table(), nil)
		must(t, err)
		plainPage, err := plain.page(plain.table(), nil)
		must(t, err)
		if strings.Count(string(page), "<") != strings.Count(string(plainPage), "<") || strings.Contains(r.Text(), "\x1b") {
			t.Error("the page or the terminal reads it")
		}
		if !strings.Contains(string(r.latex(r.table())), latexText("x"+text)) || !strings.Contains(string(r.markdown(r.table())), markdownText("x"+text)) {
			t.Error("a table lacks its note")
		}
	})
}

// TestThePageInABrowser: its plots are pictures, and nothing but the table is wider than a phone.
func TestThePageInABrowser(t *testing.T) {
	testtier.Need(t, "starts a browser")
	files, err := withProblem(hostile).files()
	must(t, err)
	path := filepath.Join(t.TempDir(), PageFile)
	must(t, os.WriteFile(path, files[PageFile], 0o644))
	tab := browser.Open(t)
	tab.Look(360, true)
	tab.Visit("file://"+path, "document.images.length == 1 && document.images[0].naturalWidth > 0")
	var fits bool
	if tab.Eval("document.documentElement.scrollWidth <= 360 && document.scripts.length == 0", &fits); !fits {
		t.Error("the page is wider than its window, or has a script")
	}
}
