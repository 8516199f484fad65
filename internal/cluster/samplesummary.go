package cluster

import (
	"archive/tar"
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/internal/format/jsonfile"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/run/report/page"
	"github.com/dploda/dploda/pipeline/results"
)

// sampleSummary is what a sampling job's text and page say of its result. It travels in the job's archive,
// since any coordinator may be asked.
type sampleSummary struct {
	Text    string         `json:"text"`
	Samples []page.Samples `json:"samples"`
}

func writeSummary(t *page.Tracker, share string, planned int) error {
	sampled, err := results.ReadSampled(filepath.Join(share, results.SampledFile))
	if err != nil {
		return err
	}
	shown, err := t.Look()
	if err != nil {
		return err
	}
	text := terminal.Count(sampled.Sample.Images, "image")
	if sampled.Sample.Images < planned {
		text = fmt.Sprintf("ended early, at %d of %d images", sampled.Sample.Images, planned)
	}
	return jsonfile.Write(filepath.Join(share, rundir.SummaryFile), sampleSummary{text, shown.Samples})
}

// summary reads a sampling job's summary, which is empty if its archive has none.
func (a *archives) summary(ctx context.Context, id jobs.ID) (s sampleSummary, _ error) {
	j, _ := a.store.Jobs().Job(id)
	f, ok := j.File(archiveName(rundir.StageSample))
	if !ok {
		return s, nil
	}
	archive, err := a.File(ctx, id, f)
	if err != nil {
		return s, err
	}
	defer archive.Close()
	files := tar.NewReader(archive)
	first, err := files.Next()
	if err == nil && first.Name == "share/"+rundir.SummaryFile {
		err = json.NewDecoder(files).Decode(&s)
	}
	return s, err
}
