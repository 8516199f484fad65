package sampling

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/pipeline/results"
)

func TestParquetHoldsTheFoldersImages(t *testing.T) {
	t.Parallel()
	opts := tinyShare(t, asLoRA, false).options(t, rowGroupImages+3)
	opts.Classes, opts.Formats = []string{"c", "a"}, []string{FormatFolder, FormatParquet}
	report, err := Sample(t.Context(), opts, nil)
	must(t, err)
	if disk.Exists(opts.Out, imagesFolder, "b") {
		t.Error("there is an empty folder, which stops ImageFolder")
	}
	rows, err := parquet.ReadFile[parquetRow](filepath.Join(opts.Out, parquetFile))
	if err != nil || len(rows) != rowGroupImages+3 {
		t.Fatal(len(rows), err)
	}
	for _, row := range rows {
		file, err := os.ReadFile(filepath.Join(opts.Out, imagesFolder, report.Classes[*row.Label], row.Image.Path))
		if err != nil || !bytes.Equal(file, row.Image.Bytes) {
			t.Fatal(row.Image.Path, err)
		}
	}
	card, err := os.ReadFile(filepath.Join(opts.Out, results.DatasetCardFile))
	if err != nil || !strings.Contains(string(card), "path: "+parquetFile) {
		t.Errorf("%s, %v", card, err)
	}
}
