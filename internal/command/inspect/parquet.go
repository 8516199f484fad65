package inspect

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/parquet-go/parquet-go"

	"github.com/dploda/dploda/internal/format/terminal"
)

// parquetFacts are what the footer of a Parquet file says.
type parquetFacts struct {
	header
	Rows    int      `json:"rows"`
	Columns []string `json:"columns"`
}

func (f *parquetFacts) title() string { return "a Parquet table of " + terminal.Count(f.Rows, "row") }

func (f *parquetFacts) rows(t *terminal.Table) {
	t.Row("columns", "%s", terminal.Harmless(strings.Join(f.Columns, ", ")))
}

func inspectParquet(path string) (_ facts, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	defer func() { // the library's way to refuse some damage
		if cause := recover(); cause != nil {
			err = fmt.Errorf("%s is damaged: %v", path, cause)
		}
	}()
	size, _ := file.Seek(0, io.SeekEnd) // else the footer is not found
	table, err := parquet.OpenFile(file, size, parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return nil, fmt.Errorf("%s is not a whole Parquet file: %w", path, err)
	}
	found := &parquetFacts{header: header{"parquet", path}, Rows: int(table.NumRows())}
	for _, field := range table.Schema().Fields() {
		found.Columns = append(found.Columns, field.Name())
	}
	return found, nil
}
