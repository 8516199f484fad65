package results

import (
	"bytes"
	_ "embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/format/charts"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/pipeline/privacy"
)

// The files of share/ that people look at; the page holds the pictures.
const (
	PageFile      = "report.html"
	SamplesFile   = "samples.png"
	ArchiveFile   = "samples.npz" // all synthetic images
	CurveFile     = "curve.png"
	ConfusionFile = "confusion.png"
)

//go:embed report.html
var pageText string

//go:embed style.css
var style string

// Style is how pages look: the report's, and that of a run that is still at work.
func Style() template.CSS { return template.CSS(style) }

var pageTemplate = template.Must(template.New(PageFile).Funcs(template.FuncMap{
	"style":   Style,
	"unfit":   func() string { return unfit },
	"epsilon": func(epsilon float64) string { return privacy.UpTo(2, epsilon) },
	"power":   Power,
	"rate":    terminal.Rate,
	"percent": section.Percent,
	"percentOf": func(share *float64) string {
		if share == nil {
			return "-"
		}
		return section.Percent(*share)
	},
}).Parse(pageText + firstPageText + boardText + storedText))

// Power writes a small number, such as δ, with a power of ten.
func Power(x float64) string {
	text := strconv.FormatFloat(x, 'g', -1, 64)
	digits, exponent, ok := strings.Cut(text, "e")
	n, err := strconv.Atoi(exponent)
	if !ok || err != nil {
		return text
	}
	raised := strings.NewReplacer("-", "⁻", "0", "⁰", "1", "¹", "2", "²", "3", "³", "4", "⁴", "5", "⁵", "6", "⁶", "7", "⁷", "8", "⁸", "9", "⁹").Replace(strconv.Itoa(n))
	if digits == "1" {
		return "10" + raised
	}
	return digits + " · 10" + raised
}

// page is report.html: report.json and privacy.json for people. It adds no figure
// of its own.
type page struct {
	*Report
	Statement *privacy.Statement // nil in test mode
	Samples   template.URL       // "" without
	Preview   bool               // Samples stands for a file that is too large for the page
	Loss      template.HTML      // the curve, drawn here; "" without
	Rows      []pageRow          // data declared public
	Details   []pageScores
}

// LossChart shows the losses that steps have released, and how they go on the whole.
func LossChart(released, smoothed charts.Curve) charts.Chart {
	return charts.Chart{
		Name: "Loss", Note: "The mean loss of each step as it was released: noise included, inside the same ε. The line in front is smoothed.",
		Format: func(y float64) string { return fmt.Sprintf("%.3f", y) }, Curve: smoothed, Behind: []charts.Curve{released},
	}
}

// pageRow is one accuracy and what it means.
type pageRow struct {
	What, Why string
	Accuracy  float64
	Ours      bool
}

// pageScores are a classifier's scores class by class.
type pageScores struct {
	Title   string
	Scores  *Scores
	Picture template.URL
}

// mostInline is the size of the largest picture that a page holds as it is, in bytes.
const mostInline = 1 << 20

// HTML is the report as a page of its own, pictures inside. Equal reports with equal
// pictures give equal bytes. statement is nil in test mode; pictures are PNG files by
// their name in share/.
func (r *Report) HTML(statement *privacy.Statement, pictures map[string][]byte) ([]byte, error) {
	p := page{
		Report: r, Statement: statement, Rows: r.rows(),
		Samples: inline(pictures[SamplesFile]),
	}
	if samples := pictures[SamplesFile]; len(samples) > mostInline {
		preview, err := images.Preview(samples)
		if err != nil {
			return nil, fmt.Errorf("%s is damaged: %w", SamplesFile, err)
		}
		p.Samples, p.Preview = template.URL("data:image/jpeg;base64,"+base64.StdEncoding.EncodeToString(preview)), true
	}
	var err error
	if p.Loss, err = r.Loss.HTML(); err != nil {
		return nil, err
	}
	for i, c := range r.Classifiers {
		d := pageScores{Title: "Class by class: real held-out images, " + c.Network, Scores: c.Test}
		if d.Scores == nil {
			continue
		}
		if i == 0 {
			d.Picture = inline(pictures[ConfusionFile])
		}
		p.Details = append(p.Details, d)
	}
	var b bytes.Buffer
	if err := pageTemplate.Execute(&b, p); err != nil {
		return nil, fmt.Errorf("write the report's page: %w", err)
	}
	return b.Bytes(), nil
}

// Classless reports that the run's one class is implicit, and no label.
func (p page) Classless() bool {
	return len(p.Labels) > 0 && !p.Labels.HasClass() || p.Gallery != nil && p.Gallery.Kinds != nil && len(p.Gallery.Classes) == 1
}

// Grouped reports that a unit may have several images. In test mode no statement tells.
func (p page) Grouped() bool { return p.Statement == nil || p.Statement.Unit != "image" }

// Usefulness is the headline figure in a few words.
func (p page) Usefulness() string {
	switch s := p.Score; {
	case p.Segmentation != nil && p.Segmentation.Dice != nil:
		return fmt.Sprintf("Dice %v on real images", p.Segmentation.Dice)
	case s != nil && s.Balanced():
		return p.subject() + " reaches " + section.WithError(*s.ByClass.BalancedAccuracy, s.ByClass.Error, s.ByClass.Interval) + " balanced accuracy on real images"
	case s != nil && s.Accuracy != nil:
		return p.subject() + " reaches " + section.WithError(*s.Accuracy, s.Error, s.Interval) + " accuracy on real images"
	case p.ClassifierAccuracy != nil:
		return p.subject() + " reaches " + section.Percent(*p.ClassifierAccuracy) + " accuracy on real images"
	case p.Labels.Measured():
		return p.Labels.Headline()
	case p.Curves.Measured():
		return "the direct classifier's AUC on real images, label by label"
	}
	return "not measured on real images"
}

// rows are the accuracies, ours first.
func (r *Report) rows() (rows []pageRow) {
	row := func(accuracy *float64, what, why string) {
		if accuracy != nil {
			rows = append(rows, pageRow{What: what, Why: why, Accuracy: *accuracy})
		}
	}
	for _, c := range r.Classifiers {
		if c.Test == nil {
			continue
		}
		what := fmt.Sprintf("%s (%s)", r.Origins(), c.Network)
		if r.Direct {
			what = fmt.Sprintf("the images themselves, by DP-SGD (%s)", c.Network)
		}
		row(&c.Test.Right, what, "What whoever has this folder alone can reach.")
		rows[len(rows)-1].Ours = true
	}
	n := r.BaselineImages
	r.Superseded.rows(row, n)
	for _, name := range slices.Sorted(maps.Keys(r.Phases)) {
		for _, a := range r.Phases[name].Ablations {
			row(a.Accuracy, a.TrainedOn, a.Meaning)
		}
	}
	row(r.PublicOnlyAccuracy, fmt.Sprintf("%d images of the base's public classes", n), "Each public class counts as the class that it serves best, chosen on the test labels: about what public images alone give.")
	row(r.BaseAccuracy, fmt.Sprintf("%d images before fine-tuning", n), "The base with a fresh class embedding: about what guessing gives.")
	row(r.RealAccuracy, fmt.Sprintf("%d real images", r.RealImages), "The same classifier without privacy: what there is to reach.")
	row(r.NearestCentroidAccuracy, "class means of the real images", "The nearest mean, without privacy: what no network is needed for.")
	return rows
}

// inline is a PNG file as an address that needs no network.
func inline(picture []byte) template.URL {
	if len(picture) == 0 {
		return ""
	}
	return template.URL("data:image/png;base64," + base64.StdEncoding.EncodeToString(picture))
}
