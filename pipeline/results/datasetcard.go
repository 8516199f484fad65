package results

import (
	"bytes"
	_ "embed"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"text/template"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/system/disk"
)

// DatasetCardFile is the name by which the Hugging Face Hub and its library find a data set card.
const DatasetCardFile = "README.md"

// DatasetCard describes the folder images/ beside it. Its header tells datasets.load_dataset which
// files to read and how the classes are numbered.
type DatasetCard struct {
	Run      string
	Share    *Contents // nil unless the folder is a run's share
	TestMode bool
	Classes  []string
	Prompts  []string // of the classes, on a text-to-image base
	Label    func(image int) int
	Origins  Origins
	Public   *PublicImages
	// Sequences are those of a scan that the channels hold; nil for pictures.
	Sequences []string
	Notes     []string // sentences about how the images were sampled
	// Pipeline has sentences about the pipeline of diffusers that the folder is; nil if it is none.
	Pipeline []string
	// Statement is the text of the privacy statement, which the card repeats unless it is a share's. It may be empty.
	Statement string
	Parquet   string // the file that is read in the place of images/, if there is one

	Metadata     *images.Metadata // nil where an image has one label
	Regions      regions.Schema
	Proportional bool // the classes have their noised proportions
}

//go:embed datasetcard.md.tmpl
var datasetCardText string

var (
	markup      = regexp.MustCompile("[][\\\\`*_<>&|~$#]")
	datasetCard = template.Must(template.New(DatasetCardFile).Funcs(template.FuncMap{
		"yaml":  strconv.Quote,
		"unfit": func() string { return unfit },
		"next":  func(i int) int { return i + 1 },
		"text":  func(s string) string { return markup.ReplaceAllString(terminal.Harmless(s), `\$0`) },
	}).Parse(datasetCardText))
)

// Write stores the card in a folder. A README that is no such card stays.
func (c DatasetCard) Write(folder string) error {
	path := filepath.Join(folder, DatasetCardFile)
	if there, err := os.ReadFile(path); err == nil && !bytes.Contains(there, []byte("\ntags: [synthetic, dploda")) {
		return nil
	}
	text, err := c.Text()
	if err != nil {
		return err
	}
	return disk.Write(path, text)
}

// Text is what Write stores.
func (c DatasetCard) Text() ([]byte, error) {
	n, counts := c.Origins.total(), make([]int, len(c.Classes))
	for i := range n {
		counts[c.Label(i)]++
	}
	var columns []string
	if c.Metadata != nil {
		if columns = c.Metadata.Header(); c.Parquet == "" && c.Regions.Empty() {
			columns = images.Defused(columns)
		}
	}
	var card bytes.Buffer
	err := datasetCard.Execute(&card, struct {
		DatasetCard
		Columns  []string
		Counts   []int
		Balanced bool
	}{c, columns, counts, slices.Max(counts)-slices.Min(counts) <= 1})
	return card.Bytes(), err
}
