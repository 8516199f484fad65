package archive

import (
	"io"
	"iter"
	"strings"
	"testing"

	_ "github.com/dploda/dploda/dataset/formats" // which the other tests read
	"github.com/dploda/dploda/internal/data/readers"
	"github.com/dploda/dploda/internal/data/table"
)

// TestFormatsThatAProgramLeavesOut are named, with the package that reads them.
func TestFormatsThatAProgramLeavesOut(t *testing.T) {
	defer func(w func([]byte, string, int64) ([]string, iter.Seq2[readers.Cells, error], error), p func(io.ReaderAt, int64, int64, bool) (readers.Images, error)) {
		readers.Workbook, readers.Parquet = w, p
	}(readers.Workbook, readers.Parquet)
	readers.Workbook, readers.Parquet = nil, nil
	const missing = "which this program was built without (package dataset/formats)"
	if _, err := table.Read(strings.NewReader("PK\x03\x04"), table.Format{}); err == nil || !strings.Contains(err.Error(), missing) {
		t.Errorf("a workbook: %v", err)
	}
	if _, err := unpack(strings.NewReader("PAR1"), 4); err == nil || !strings.Contains(err.Error(), missing) {
		t.Errorf("a Parquet file: %v", err)
	}
}
