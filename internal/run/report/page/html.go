package page

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"math"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/format/charts"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/buildinfo"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// Every is how often what a page shows changes. Whoever could ask each millisecond could time
// single steps, and a step takes longer when its sample is larger.
const Every = 10 * time.Second

var (
	//go:embed page.html
	text string
	//go:embed page.css
	css string
	//go:embed page.js
	script string

	style = string(results.Style()) + css
	html  = template.Must(template.New("page").Funcs(template.FuncMap{
		"rate":    terminal.Rate,
		"count":   terminal.Count,
		"epsilon": func(e *float64) string { return privacy.UpTo(2, *e) },
		"percent": percent,
		"power":   results.Power,
		"date":    func(unix int64) string { return time.Unix(unix, 0).Format("2006-01-02 15:04") },
	}).Parse(text))
)

// policy lets the page's own style and script in, by their hashes, and pictures inside it. It
// stands in the page, as the report's does, so that both can go the same ways.
var policy = fmt.Sprintf("default-src 'none'; style-src '%s'; script-src '%s'; img-src data:; connect-src 'self'; base-uri 'none'; form-action 'none'",
	hashOf(style), hashOf(script))

func hashOf(s string) string {
	sum := sha256.Sum256([]byte(s))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

// shown is a View with what the template needs besides.
type shown struct {
	View
	At      time.Time
	Every   int
	Version string
	Policy  string
	Style   template.CSS
	Script  template.JS
	Back    string // to the page of all jobs, from one job's
	Curves  []template.HTML
	Samples []picture
}

type picture struct {
	Samples
	Address template.URL
}

// HTML is the page.
func (v View) HTML(at time.Time) ([]byte, error) {
	s := shown{View: v, At: at, Every: int(Every.Seconds()), Version: buildinfo.Version, Policy: policy, Style: template.CSS(style), Script: template.JS(script)}
	if v.Cluster && !v.List() {
		s.Back = "../"
	}
	if v.Run != nil {
		var err error
		if s.Curves, err = curves(v.Run); err != nil {
			return nil, err
		}
		for _, row := range v.Run.Samples {
			s.Samples = append(s.Samples, picture{row, template.URL("data:image/png;base64," + base64.StdEncoding.EncodeToString(row.Picture))})
		}
	}
	var b bytes.Buffer
	if err := html.Execute(&b, s); err != nil {
		return nil, fmt.Errorf("the page cannot be written: %w", err)
	}
	return b.Bytes(), nil
}

// List reports whether it is the page of a whole cluster.
func (v View) List() bool { return v.Cluster && v.Jobs != nil }

// Heading is what the page is about.
func (v View) Heading() string {
	if v.List() && v.Run != nil {
		return v.Run.Name
	}
	return v.Name
}

// Title is what a browser's tab shows.
func (v View) Title() string {
	if v.Run != nil && v.Run.Epsilon != nil {
		return fmt.Sprintf("ε %s of %g: %s", v.Spent(), v.Run.Budget, v.Heading())
	}
	return v.Heading() + ": dploda"
}

// Bad reports whether the run ended without a result.
func (v View) Bad() bool { return v.Run.State == Failed || v.Run.State == Stopped }

// AtWork reports whether the run's progress is of now.
func (v View) AtWork() bool { return !v.Bad() && v.Run.State != Complete }

// Spent is the run's ε, never less than the ledger's.
func (v View) Spent() string {
	if v.Run.Epsilon == nil {
		return "0"
	}
	return privacy.UpTo(2, *v.Run.Epsilon)
}

// SpentShare is how much of the budget that is, in percent.
func (v View) SpentShare() string {
	if v.Run.Epsilon == nil {
		return "0"
	}
	return percent(*v.Run.Epsilon / v.Run.Budget)
}

// DoneShare is how far the stage has come, in percent.
func (v View) DoneShare() string {
	return percent(float64(v.Run.Progress.Done) / float64(v.Run.Progress.Total))
}

// Left is how long the stage takes.
func (v View) Left() string {
	left := v.Run.Progress.Left.Round(time.Second)
	hours, minutes, seconds := int(left.Hours()), int(left.Minutes())%60, int(left.Seconds())%60
	switch {
	case hours > 0:
		return fmt.Sprintf("%d h %d min", hours, minutes)
	case minutes > 0:
		return fmt.Sprintf("%d min %d s", minutes, seconds)
	}
	return fmt.Sprintf("%d s", seconds)
}

// Loss formats the current loss of a pre-training, which has no curve on the page.
func (v View) Loss() string { return fmt.Sprintf("%.3f", *v.Run.Progress.Loss) }

// Now is what is under way, in a few words.
func (v View) Now() string { return strings.Replace(v.Run.Progress.Stage, "finetune", "fine-tune", 1) }

func percent(share float64) string {
	return fmt.Sprintf("%.1f", 100*math.Min(math.Max(cmp.Or(share, 0), 0), 1))
}

// curves draws the curves that a run has.
func curves(r *Run) (list []template.HTML, err error) {
	step, phaseStep := func(p Point) float64 { return p.Step }, func(p Point) float64 { return p.PhaseStep }
	of := func(x func(Point) float64, value func(Point) *float64) (c charts.Curve) {
		for _, p := range r.Points {
			if y := value(p); y != nil {
				c.X, c.Y = append(c.X, x(p)), append(c.Y, *y)
			}
		}
		return c
	}
	loss := of(phaseStep, func(p Point) *float64 { return p.Loss })
	for _, c := range []charts.Chart{
		charts.Chart{
			Name: "Loss", Note: "The released mean loss, inside the same ε.",
			Format: func(y float64) string { return fmt.Sprintf("%.3f", y) }, Curve: loss,
		}.Smoothed(loss.Mean()),
		charts.Chart{
			Name: "Clipped gradients", Note: "The released fraction.",
			Format: func(y float64) string { return fmt.Sprintf("%.2f", y) }, Curve: of(phaseStep, func(p Point) *float64 { return p.Clipped }),
		}.Smoothed(1),
		{Name: "ε spent", Format: func(y float64) string { return privacy.UpTo(2, y) }, Curve: of(step, func(p Point) *float64 { return p.Epsilon })},
	} {
		figure, err := c.HTML()
		if err != nil {
			return nil, err
		}
		if figure != "" {
			list = append(list, figure)
		}
	}
	return list, nil
}

// Plain is a page of one sentence, for when there is no other. The browser asks again by itself.
func Plain(sentence string) []byte {
	return fmt.Appendf(nil, `<!DOCTYPE html><html lang="en"><meta charset="utf-8"><meta http-equiv="refresh" content="%d"><title>dploda</title><p>%s`, int(Every.Seconds()), template.HTMLEscapeString(sentence))
}
