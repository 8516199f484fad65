package runner

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/setup/draft"
	"github.com/dploda/dploda/internal/setup/forecast"
)

// DraftOptions are what `dploda init` is told besides the folder; package draft documents them.
type DraftOptions draft.Options

// Draft is a config for a folder of images, made without a question.
type Draft struct {
	Content []byte // of run.yaml, with comments; holds no count of images
	Spec    *config.RunSpec
	// Found and Problems are for the owner of the images alone.
	Found    *dataset.Found
	Problems []string
	// Forecast is for the config's own ε, not measured.
	Forecast *Forecast

	image          [3]int
	baseName, hint string
	made           *draft.Draft
}

// inner is made of the fields, which callers may have set or changed.
func (d *Draft) inner() *draft.Draft {
	return &draft.Draft{Content: d.Content, Spec: d.Spec, Found: d.Found, Problems: d.Problems, Image: d.image, BaseName: d.baseName, Hint: d.hint}
}

// NewDraft surveys a folder and writes a config for it.
func NewDraft(ctx context.Context, dir string, o DraftOptions) (*Draft, error) {
	d, err := draft.New(ctx, dir, draft.Options(o))
	if err != nil {
		return nil, err
	}
	f, err := PlanAhead(ctx, d.Spec, ForecastOptions{Epsilons: []float64{o.Epsilon}})
	return &Draft{Content: d.Content, Spec: d.Spec, Found: d.Found, Problems: d.Problems, Forecast: f, image: d.Image, baseName: d.BaseName, hint: d.Hint, made: d}, err
}

// Shape is the channels, height and width of the synthetic images, and the box within that real ones fill.
func (d *Draft) Shape() (image [3]int, box [2]int) { return d.image, d.made.Box }

// Settle returns the settings of a joint run, and notes on them, for a draft that was made as a proposal.
func (d *Draft) Settle(ctx context.Context, s *config.Sites) (*config.RunSpec, []string, error) {
	return d.made.Settle(ctx, s)
}

// Owner is what only the owner of private images may read: it goes to the terminal.
func (d *Draft) Owner() string { return d.inner().Owner() }

// Next is what to type after the config was written to path.
func (d *Draft) Next(path string) string {
	verdict := d.verdict()
	_, registered := siteLedger("").Domain(d.Spec.Privacy.Domain)
	if registered {
		verdict += "\n" + d.Forecast.Rows[0].Domain
	}
	return d.inner().Next(path, verdict, registered)
}

// NextOnCluster is Next for a cluster with this ledger, which is nil for images declared public.
func (d *Draft) NextOnCluster(path string, l *ClusterLedger) string {
	verdict, registered := d.verdict(), false
	if l != nil {
		p, err := l.Preview(d.Spec)
		if registered = err == nil && p.Facts != nil; registered || err == nil && l.Err != nil {
			verdict += "\ndata domain " + p.Name + ": " + p.Verdict
		}
	}
	return d.inner().NextOnCluster(path, verdict, registered)
}

func (d *Draft) verdict() string {
	row := d.Forecast.Rows[0]
	if row.Verdict == forecast.Good { // of an average class, which would flatter; Owner judges the smallest
		return row.Advice
	}
	return label(row) + row.Advice
}
