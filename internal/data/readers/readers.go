// Package readers declares the readers of Excel and Parquet, which are nil until a program imports dataset/formats.
// It stands apart so that package dataset does not link their large libraries.
package readers

import (
	"errors"
	"io"
	"iter"
)

// Workbook names the sheets of an Excel workbook and yields the rows of one, empty ones too; ""
// is the first. Most bounds what it unpacks.
var Workbook func(content []byte, sheet string, most int64) (sheets []string, rows iter.Seq2[Cells, error], err error)

// Cells are a row of a sheet, as it is displayed and as it is stored.
type Cells struct{ Shown, Raw []string }

// Parquet opens a Parquet file, of which nothing may unpack to more than most. With images it
// must have a column of image files.
var Parquet func(r io.ReaderAt, size, most int64, images bool) (Images, error)

// ErrTooLarge says that a file unpacks to more than it may.
var ErrTooLarge = errors.New("holds far more than a file of its size can well hold")

// ErrNoImages says that a Parquet file is a mere table.
var ErrNoImages = errors.New("has no column of image files")

// Categories is the key of Images.ClassNames for the categories of objects, whose facts stay numbers.
const Categories = "names of objects.category"

// Images are rows with an image file each. Their methods are safe for concurrent use.
type Images interface {
	Rows() int64
	// Image is the file in a row.
	Image(row int64) ([]byte, error)
	// Masks are the rows with the files of a column of masks in the place of the images; nil without one.
	Masks() Images
	// Facts yields what else stands in each row, by the names of the columns: truths, numbers,
	// words, and lists of these.
	Facts(yield func(row int64, facts map[string]any) error) error
	// ClassNames are the names of the labels 0, 1, ... of the columns that have such.
	ClassNames() map[string][]string
	io.Closer
}
