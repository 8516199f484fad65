package runner

import (
	"context"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/attributes"
	"github.com/dploda/dploda/internal/evaluate/labelprobe"
	"github.com/dploda/dploda/pipeline/results"
)

// fitLabelProbe learns the attributes, if there are any, from the synthetic images.
func (r *run) fitLabelProbe(ctx context.Context, m *model) error {
	if len(r.Attributes) == 0 {
		return nil
	}
	r.obs.Stage("learn the labels from the synthetic images")
	file, err := labelprobe.For(&r.Run).Fit(ctx, r.synthetic, m.Attributes)
	if err != nil {
		return err
	}
	return r.folder.WriteFile("share/"+labelprobe.File, file)
}

// measureLabels tests the probe of a share/ without noise.
func (r *run) measureLabels(ctx context.Context, share string, images dataset.Dataset, row func(int) attributes.Row) (results.Labels, error) {
	file, err := os.ReadFile(filepath.Join(share, labelprobe.File))
	if err != nil {
		return nil, err
	}
	probe, err := labelprobe.For(&r.Run).Open(file)
	if err != nil {
		return nil, err
	}
	return probe.Measure(ctx, images, row)
}

// judgeLabels gives each label its row: an exact one for data declared public, and else the score's.
func (r *run) judgeLabels(ctx context.Context, report *results.Report) (err error) {
	if r.Spec.Data.Public && len(r.Attributes) > 0 {
		if report.Labels, err = r.measureLabels(ctx, r.folder.Share(), r.test, dataset.AttributesOf(r.test)); err != nil {
			return err
		}
	}
	if report.Labels == nil {
		for _, a := range r.Attributes {
			report.Labels = append(report.Labels, results.Label{Name: a.Name, Verdict: results.NotMeasured})
		}
	}
	var exact *results.Scores
	if len(report.Classifiers) > 0 {
		exact = report.Classifiers[0].Test
	}
	report.Labels = r.withClassRow(report.Labels, exact, report.Score)
	return nil
}

// withClassRow puts the class before the attributes, if the run has both.
func (r *run) withClassRow(rows results.Labels, exact *results.Scores, noisy *results.Score) results.Labels {
	if len(rows) == 0 || r.classless() {
		return rows
	}
	return append(results.Labels{labelprobe.ClassRow(r.Spec.JointData().Table.Label, exact, noisy)}, rows...)
}
