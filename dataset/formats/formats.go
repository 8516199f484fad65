// Package formats lets package dataset read Excel workbooks and Parquet files. Import it for
// that alone, as one does with image/png: its libraries make a program ten megabytes larger.
package formats

import "github.com/dploda/dploda/internal/data/readers"

func init() {
	readers.Workbook = readWorkbook
	readers.Parquet = openParquet
}
