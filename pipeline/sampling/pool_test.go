package sampling

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// asCohort makes a share that of another run, on a cohort of one domain. With units, its score has counted them.
func (r *released) asCohort(t *testing.T, number int, classes []string, units ...int) SharedFiles {
	t.Helper()
	id := func(number int) string { return fmt.Sprintf("%032d", number) }
	recipe, err := results.ParseRecipe(r.adapter.Sampling)
	must(t, err)
	recipe.RunID = id(number)
	if classes != nil {
		recipe.Classes = classes
	}
	r.adapter.Sampling, err = recipe.Encode()
	must(t, err)
	must(t, r.adapter.Save(filepath.Join(r.share, AdapterFile)))
	statement := fmt.Appendf(nil, `{"format": 2, "epsilon_granted": 3, "delta": 1e-5, "unit": "image", "nominal_size": 90,
		"run_id": %q, "domain": {"domain": "d@%d", "runs_of_other_cohorts": [%q]},
		"settings_declared_public": {"window": "0..%[2]d"}}`, id(number), number, id(number-1))
	must(t, os.WriteFile(filepath.Join(r.share, results.StatementFile), statement, 0o644))
	if units != nil {
		report := fmt.Appendf(nil, `{"score": {"by_class": {"classes": [{"units": %d}, {"units": %d}, {"units": %d}]}}}`,
			units[0], units[1], units[2])
		must(t, os.WriteFile(filepath.Join(r.share, "report.json"), report, 0o644))
	}
	return r.files
}

func TestAPoolWeighsRunsByTheirReleasedCounts(t *testing.T) {
	t.Parallel()
	runs := []SharedFiles{
		tinyShare(t, asLoDA, false).asCohort(t, 2, nil, 300, 100, -5),
		tinyShare(t, asLoDA, false).asCohort(t, 3, []string{"b", "a", "d"}, 100, 100, 200),
	}
	n := 16
	for _, c := range []struct {
		opts SampleOptions
		want [][]int
	}{
		{SampleOptions{Images: &n}, [][]int{{3, 2, 4, 0}, {1, 2, 0, 4}}},
		{SampleOptions{Images: &n, Proportions: ProportionsReleased}, [][]int{{6, 2, 0, 0}, {2, 2, 0, 4}}},
		{SampleOptions{Images: &n, Classes: []string{"d"}}, [][]int{{0, 0, 0, 0}, {0, 0, 0, 16}}},
		{SampleOptions{Counts: map[string]int{"a": 8}}, [][]int{{6, 0, 0, 0}, {2, 0, 0, 0}}},
	} {
		c.opts.Out = filepath.Join(t.TempDir(), "out")
		c.opts.Formats = []string{FormatNPZ, FormatFolder, FormatGrid, FormatParquet}
		r, err := SamplePool(t.Context(), runs, c.opts, watch.Quiet{})
		must(t, err)
		if got := [][]int{r.Shares[0].Counts, r.Shares[1].Counts}; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%+v: counts %v, want %v", c.opts, got, c.want)
		}
		hasItsList(t, r.Out)
		// Each class's folder has just the images that the runs drew of that class.
		for class, name := range r.Classes {
			files, _ := filepath.Glob(filepath.Join(r.Out, imagesFolder, name, "*.png"))
			if len(files) != c.want[0][class]+c.want[1][class] {
				t.Errorf("%+v: class %s has %d files", c.opts, name, len(files))
			}
		}
		card, err := os.ReadFile(filepath.Join(r.Out, results.DatasetCardFile))
		must(t, err)
		const windows = "different windows (0..2; 0..3)"
		if !strings.Contains(string(card), "path: "+parquetFile) || !strings.Contains(string(card), windows) || !strings.Contains(r.Summary(), windows) {
			t.Errorf("%+v: the summary is %s and the card\n%s", c.opts, r.Summary(), card)
		}
		var statement privacy.Combined
		content, err := os.ReadFile(filepath.Join(r.Out, results.StatementFile))
		must(t, err)
		must(t, json.Unmarshal(content, &statement))
		if statement.Epsilon != 3 || len(statement.Sources[0].Cohorts) != 2 {
			t.Errorf("the statement is %+v", statement)
		}
	}
}

func TestAPoolKeepsEachImageWithItsLabelsAndRegions(t *testing.T) {
	t.Parallel()
	var members []*member
	var runs []SharedFiles
	for number := 2; number <= 3; number++ {
		runs = append(runs, withRegions(t, labelledShare(t), false).asCohort(t, number, nil))
	}
	n := 12
	opts := SampleOptions{Out: filepath.Join(t.TempDir(), "out"), Images: &n, Formats: []string{FormatNPZ, FormatCOCO, FormatYOLO}}
	r, err := SamplePool(t.Context(), runs, opts, watch.Quiet{})
	must(t, err)
	for _, name := range r.Files {
		if _, err := os.Stat(filepath.Join(r.Out, name)); err != nil {
			t.Error(err)
		}
	}
	for i, files := range runs {
		m, err := openMember(files, opts)
		must(t, err)
		must(t, m.draw(t.Context(), r, i, opts, nil))
		members = append(members, m)
	}
	set, err := r.interleaved(members)
	must(t, err)
	for run, m := range members {
		own, err := Read(r.folderOf(run))
		must(t, err)
		g, err := m.generator(m.drawn, deviceFor(m.adapter), 1)
		must(t, err)
		for j := range own.Len() {
			i := 0
			for !slices.Equal(set.image(i), own.Image(j)) {
				i++
			}
			if set.Label(i) != own.Label(j) || !slices.Equal(set.Metadata.Row(i), g.Attributes(j)) ||
				!reflect.DeepEqual(set.Regions.Annotation(i), g.Regions().Annotation(j)) {
				t.Errorf("image %d of run %d has other labels or regions as image %d", j, run, i)
			}
		}
	}

	before := contents(t, opts.Out)
	_, err = SamplePool(t.Context(), runs, opts, watch.Quiet{})
	if err != nil || !reflect.DeepEqual(contents(t, opts.Out), before) {
		t.Errorf("the same command changes the folder, or fails: %v", err)
	}
	n++
	opts.Formats = []string{FormatNPZ}
	for want, runs := range map[string][]SharedFiles{
		"was begun with other": runs,
		"given twice":          {runs[0], runs[0]},
		"its labels":           {runs[0], tinyShare(t, asLoDA, false).asCohort(t, 4, nil)},
		"needs each run's own": {runs[0], tinyShare(t, asLoDA, false).files},
	} {
		if _, err := SamplePool(t.Context(), runs, opts, watch.Quiet{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
