package report

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/format/charts"
	"github.com/dploda/dploda/internal/format/plots"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/run/report/metrics"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// writePage draws what is not drawn yet and writes the page.
func (r *Run) writePage(report *results.Report, statement *privacy.Statement) error {
	if err := r.drawConfusion(report); err != nil {
		return err
	}
	if err := r.drawCurve(report); err != nil {
		return err
	}
	pictures := map[string][]byte{}
	for _, name := range []string{results.SamplesFile, results.ConfusionFile} {
		content, err := os.ReadFile(r.Folder.Share(name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		pictures[name] = content
	}
	if r.Spec.Mixture != nil {
		delete(pictures, results.SamplesFile) // it shows nothing but a part of the gallery
	}
	content, err := report.HTML(statement, pictures)
	if err != nil {
		return err
	}
	return r.Folder.WriteFile(filepath.Join("share", results.PageFile), content)
}

// galleryImages of a class fill whole rows of the page, on a phone too.
const galleryImages = 36

// DrawSamples writes share/samples.png, and gives the report its gallery. No private image is in them.
func (r *Run) DrawSamples(m *sampler.Generator, synthetic, before dataset.Dataset, report *results.Report) error {
	marked := images.Annotated{Set: synthetic, Regions: m.Regions()}
	report.Gallery = results.NewGallery(marked, galleryImages)
	report.Gallery.AddLabels(marked, m.Metadata())
	grid := images.Grid{Title: fmt.Sprintf("%s: synthetic images", r.Spec.Name), RowLabels: r.rowLabels(), Scale: 2}
	columns := 2 * sampler.GridColumns
	if r.Spec.Mixture == nil {
		columns = sampler.GridColumns
		grid.Panels = []images.Panel{{Title: "before fine-tuning", Rows: rowsOf(before, columns)}}
	}
	grid.Panels = append(grid.Panels, images.Panel{Title: r.afterTitle(), Rows: rowsOf(marked, columns)})
	return grid.Write(r.Folder.Share("samples.png"))
}

// rowLabels leave an implicit class unnamed.
func (r *Run) rowLabels() []string {
	if (len(r.Attributes) > 0 || !r.Regions.Empty()) && len(r.Classes) == 1 {
		return []string{""}
	}
	return r.Classes
}

func (r *Run) afterTitle() string {
	title := fmt.Sprintf("epsilon = %g", r.Spec.Privacy.Epsilon)
	if r.TestMode {
		title = "test mode, not private"
	}
	if r.Spec.Mixture == nil {
		return "after, " + title
	}
	return title
}

// DrawComparison writes private/compare.png: real images beside synthetic
// ones, for data declared public.
func (r *Run) DrawComparison(train, synthetic dataset.Dataset) error {
	grid := images.Grid{
		Title: fmt.Sprintf("%s: real beside synthetic", r.Spec.Name), RowLabels: r.rowLabels(), Scale: 2,
		Panels: []images.Panel{
			{Title: "real", Rows: rowsOf(train, sampler.GridColumns)},
			{Title: "synthetic", Rows: rowsOf(synthetic, sampler.GridColumns)},
		},
	}
	return grid.Write(r.Folder.Private("compare.png"))
}

// rowsOf takes the first images of each class.
func rowsOf(d images.Set, columns int) [][]images.Image {
	classes, regions := len(d.Classes()), images.LayoutOf(d).Regions
	rows := make([][]images.Image, classes)
	for i, full := 0, 0; i < d.Len() && full < classes; i++ {
		k := d.Label(i)
		if len(rows[k]) == columns {
			continue
		}
		rows[k] = append(rows[k], regions.Outlined(i, images.At(d, i)))
		if len(rows[k]) == columns {
			full++
		}
	}
	return rows
}

// drawConfusion writes share/confusion.png, of the first classifier: on real images
// for data declared public, else on held-out synthetic ones.
func (r *Run) drawConfusion(report *results.Report) error {
	if len(report.Classifiers) == 0 {
		return nil
	}
	c := report.Classifiers[0]
	scores, of := c.Test, "real held-out images"
	if scores == nil {
		scores, of = c.HeldOut, "held-out synthetic images"
	}
	if scores == nil || scores.Confusion == nil || len(scores.Classes) > images.LargestMatrix {
		return nil
	}
	m := images.Matrix{
		Title: fmt.Sprintf("%s: %d %s", r.Spec.Name, scores.Images, of), Rows: "true class", Columns: "predicted class",
		Counts: scores.Confusion,
	}
	for _, class := range scores.Classes {
		m.Labels = append(m.Labels, class.Name)
	}
	return m.Write(r.Folder.Share(results.ConfusionFile))
}

// drawCurve writes share/curve.png, if the run released its losses, and gives the report the curve if it
// shows more than noise.
func (r *Run) drawCurve(report *results.Report) error {
	steps, losses, smoothed, err := metrics.Losses(r.Folder.Path("metrics.jsonl"), r.Training().Phase)
	if err != nil || len(steps) < 2 {
		return err
	}
	if changes(losses) {
		report.Loss = results.LossChart(charts.Curve{X: steps, Y: losses}, charts.Curve{X: steps, Y: smoothed})
	}
	each, mean := plots.Series{Name: "each step"}, plots.Series{Name: "smoothed"}
	for i, step := range steps {
		each.Points = append(each.Points, plots.Point{X: step, Y: losses[i]})
		mean.Points = append(mean.Points, plots.Point{X: step, Y: smoothed[i]})
	}
	return plots.Plot{
		Title: r.Spec.Name + ": " + report.Training(), XLabel: "step", YLabel: "loss, as released",
		Series: []plots.Series{each, mean}, Curves: true,
	}.Write(r.Folder.Share(results.CurveFile))
}
