package formats

import (
	"bytes"
	"cmp"
	"errors"
	"iter"

	"github.com/xuri/excelize/v2"

	"github.com/dploda/dploda/internal/data/readers"
)

func readWorkbook(content []byte, sheet string, most int64) ([]string, iter.Seq2[readers.Cells, error], error) {
	// With a lower limit for one part, larger ones are written to the system's folder for
	// temporary files, which is no place for names of patients.
	book, err := excelize.OpenReader(bytes.NewReader(content), excelize.Options{UnzipSizeLimit: most, UnzipXMLSizeLimit: most})
	if err != nil {
		return nil, nil, err
	}
	sheet = cmp.Or(sheet, book.GetSheetName(0))
	return book.GetSheetList(), func(yield func(readers.Cells, error) bool) {
		var passes [2]*excelize.Rows // a row can be read once
		for i := range passes {
			rows, err := book.Rows(sheet)
			if err != nil {
				yield(readers.Cells{}, err)
				return
			}
			defer rows.Close()
			passes[i] = rows
		}
		for passes[0].Next() && passes[1].Next() {
			shown, err1 := passes[0].Columns()
			raw, err2 := passes[1].Columns(excelize.Options{RawCellValue: true})
			if err := errors.Join(err1, err2); !yield(readers.Cells{Shown: shown, Raw: raw}, err) || err != nil {
				return
			}
		}
	}, nil
}
