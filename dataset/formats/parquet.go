package formats

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/parquet-go/parquet-go"

	"github.com/dploda/dploda/internal/data/readers"
)

// parquetFile is a Parquet file as Hugging Face's datasets write it: a column of image files
// in its rows, and others that tell of them.
type parquetFile struct {
	file   *parquet.File
	rows   int64
	images parquet.LeafColumn
	masks  readers.Images
	// names holds, for each column, the names of the numbers in it.
	names map[string][]string

	lock   sync.Mutex
	latest [2]parquetPage // the pages that were read last
	pages  parquet.Pages  // of the row group under way; nil: none
	next   int64          // the row that they go on with
	end    int64          // the first one behind the group
}

// parquetPage is a stretch of rows that were unpacked together.
type parquetPage struct {
	first  int64
	values []parquet.Value
}

// imageNames are columns that hold the image where others hold pictures, too.
var imageNames = []string{"image", "img", "jpg", "png", "picture", "photo", "pixel_values"}

func openParquet(r io.ReaderAt, size, most int64, images bool) (all readers.Images, err error) {
	defer parquetFailed(&err)
	file, err := parquet.OpenFile(r, size, parquet.SkipPageIndex(true), parquet.SkipBloomFilters(true))
	if err != nil {
		return nil, fmt.Errorf("is not a readable Parquet file: %w", err)
	}
	p := &parquetFile{file: file, names: classNames(file)}
	for _, group := range file.Metadata().RowGroups {
		if p.rows += group.NumRows; group.NumRows < 0 || p.rows > size { // an image has a byte at least
			return nil, readers.ErrTooLarge
		}
		for _, c := range group.Columns {
			if c.MetaData.TotalUncompressedSize > most {
				return nil, readers.ErrTooLarge
			}
		}
	}
	if !images {
		p.images.ColumnIndex = -1
		return p, nil
	}
	columns, err := p.imageColumns()
	if err != nil {
		return nil, err
	}
	p.images = columns[0]
	for _, c := range slices.Backward(columns[1:]) {
		if maskName.MatchString(c.Path[0]) {
			p.masks = &parquetFile{file: file, rows: p.rows, images: c}
		}
	}
	return p, nil
}

var maskName = regexp.MustCompile(`(?i)mask|^(labels?|annotations?|seg|gt|target)([-_ ]|$)|segmentation|ground.?truth`)

func (p *parquetFile) Masks() readers.Images { return p.masks }

func (p *parquetFile) Rows() int64 { return p.rows }

func (p *parquetFile) ClassNames() map[string][]string { return p.names }

// parquetFailed makes an error of a panic: the library trusts what a file says of itself.
func parquetFailed(err *error) {
	if r := recover(); r != nil {
		*err = errors.New("is a damaged Parquet file")
	}
}

// classNames are the names of classes that datasets writes beside the columns.
func classNames(file *parquet.File) map[string][]string {
	text, _ := file.Lookup("huggingface")
	var meta struct {
		Info struct {
			Features map[string]json.RawMessage
		}
	}
	_ = json.Unmarshal([]byte(text), &meta) // without it there are numbers
	all := map[string][]string{}
	for column, feature := range meta.Info.Features {
		var f classFeature
		_ = json.Unmarshal(feature, &f) // as above
		if names := f.names(); names != nil {
			all[column] = names
		}
		if category := cmp.Or(f.Category, cmp.Or(f.Feature, &f).Category); column == "objects" && category.names() != nil {
			all[readers.Categories] = category.names()
		}
	}
	return all
}

// classFeature is a ClassLabel of datasets, a list of such, or a struct with one called category.
type classFeature struct {
	Names             []string
	Feature, Category *classFeature
}

func (f *classFeature) names() []string {
	switch {
	case f == nil:
		return nil
	case f.Names == nil && f.Feature != nil:
		return f.Feature.Names
	}
	return f.Names
}

// imageColumns are the columns of image files, with that of the images first.
func (p *parquetFile) imageColumns() (all []parquet.LeafColumn, _ error) {
	for _, at := range p.file.Schema().Columns() {
		c, ok := p.file.Schema().Lookup(at...)
		if ok && c.MaxRepetitionLevel == 0 && c.Node.Type().Kind() == parquet.ByteArray && !isText(c.Node) && (len(at) == 1 || len(at) == 2 && at[1] == "bytes") {
			c.Path = at // Lookup leaves only its last name
			all = append(all, c)
		}
	}
	if len(all) > 1 {
		slices.SortStableFunc(all, func(a, b parquet.LeafColumn) int { return cmp.Compare(imageRank(a), imageRank(b)) })
		if imageRank(all[0]) == len(imageNames) {
			return nil, fmt.Errorf("has several columns of images, %s and %s among them: keep one, or call it image", all[0].Path[0], all[1].Path[0])
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%w: its columns are %s", readers.ErrNoImages, strings.Join(p.columns(), ", "))
	}
	return all, nil
}

func imageRank(c parquet.LeafColumn) int {
	if i := slices.Index(imageNames, strings.ToLower(c.Path[0])); i >= 0 {
		return i
	}
	return len(imageNames)
}

// isText says whether bytes are marked as something else than a file.
func isText(n parquet.Node) bool {
	return n.Type().LogicalType() != nil || n.Type().ConvertedType() != nil
}

func (p *parquetFile) columns() (names []string) {
	for _, f := range p.file.Schema().Fields() {
		names = append(names, f.Name())
	}
	return names
}

func (p *parquetFile) Image(row int64) (content []byte, err error) {
	defer parquetFailed(&err)
	p.lock.Lock()
	defer p.lock.Unlock()
	for {
		for _, page := range p.latest {
			if i := row - page.first; i >= 0 && i < int64(len(page.values)) {
				if page.values[i].IsNull() {
					return nil, errNotEmbedded
				}
				return page.values[i].ByteArray(), nil
			}
		}
		if err := p.readPage(row); err != nil {
			return nil, fmt.Errorf("cannot be read: %w", err)
		}
	}
}

var errNotEmbedded = errors.New("its row holds no bytes of an image, at most the path of a file: export the data set with the images embedded, or give the folder of the files")

// nearby is how many rows ahead an image is asked for by one of those who decode side by side.
const nearby = 64

// readPage reads the images that were packed together from a row on, or from one a little
// before it.
func (p *parquetFile) readPage(row int64) error {
	if p.pages == nil || row < p.next || row >= min(p.next+nearby, p.end) {
		if err := p.seek(row); err != nil {
			return err
		}
	}
	found, err := p.pages.ReadPage()
	if err != nil {
		return err
	}
	page := parquetPage{p.next, make([]parquet.Value, found.NumValues())}
	n, err := found.Values().ReadValues(page.values)
	if err != nil && err != io.EOF {
		return err
	}
	if n == 0 {
		return io.ErrUnexpectedEOF
	}
	page.values = page.values[:n]
	p.latest, p.next = [2]parquetPage{page, p.latest[0]}, p.next+int64(n)
	return nil
}

// seek opens the row group of a row at that place.
func (p *parquetFile) seek(row int64) error {
	p.end = 0
	for _, group := range p.file.RowGroups() {
		first := p.end
		if p.end += group.NumRows(); row < p.end {
			if err := p.Close(); err != nil {
				return err
			}
			p.pages, p.next = group.ColumnChunks()[p.images.ColumnIndex].Pages(), row
			return p.pages.SeekToRow(row - first)
		}
	}
	return io.ErrUnexpectedEOF
}

// Close ends the reading of a row group.
func (p *parquetFile) Close() error {
	if p.pages == nil {
		return nil
	}
	defer func() { p.pages = nil }()
	return p.pages.Close()
}
