package classify

import (
	"encoding/csv"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/section"
)

// A Result has a classifier's answers, or its figures on labelled images.
type Result struct {
	File    string              `json:"file"`
	Encoder string              `json:"encoder"` // its folder
	Labels  []linearmodel.Label `json:"labels"`
	Adapted string              `json:"adapted,omitempty"` // as in the file
	// AnswersFor is what gets one answer: image, volume, study, patient, folder or group.
	AnswersFor string `json:"answers_for"`
	// Images has the name of what each answer is for, and Files the files that were read for it.
	Images []string   `json:"images,omitempty"`
	Files  [][]string `json:"files,omitempty"`
	// Probabilities is [answer][label][value]. An answer is nil where the window has blanked the images, or none was read.
	Probabilities [][][]float32   `json:"probabilities,omitempty"`
	Curves        *section.Curves `json:"curves,omitempty"`
	Remarks       []string        `json:"remarks,omitempty"`

	sizes    []int  // the number of images of each answer
	prepared string // the file of Options.Prepared
}

const probabilitySuffix = "_probability"

// studyColumns end the table of answers, where these are for more than one image.
var studyColumns = []string{"images_read", "first_file"}

// Text is the table of the answers or of the figures. Without either it describes the classifier.
func (r *Result) Text() string {
	switch {
	case r.Curves != nil:
		return r.figures()
	case r.prepared != "":
		return fmt.Sprintf("%s has the images of %s, as the classifier sees them.\n", r.prepared, terminal.Count(len(r.Images), "answer"))
	case r.Images != nil:
		return r.answers()
	}
	var b strings.Builder
	fmt.Fprintf(&b, "The classifier in %s gives each %s one of these values:\n", r.File, r.AnswersFor)
	for _, l := range r.Labels {
		fmt.Fprintf(&b, "  %q: %q\n", l.Name, l.Values)
	}
	if r.Adapted != "" {
		fmt.Fprintln(&b, linearmodel.AdaptedNotice)
	}
	return b.String()
}

// answers is a CSV table with each answer's most likely value of each label, and that value's probability.
func (r *Result) answers() string {
	header := []string{r.AnswersFor}
	for _, l := range r.Labels {
		header = append(header, l.Name, l.Name+probabilitySuffix)
	}
	if r.AnswersFor != eachImage {
		header = append(header, studyColumns...)
	}
	rows := [][]string{images.Defused(header)}
	for i, name := range r.Images {
		row := make([]string, 1+2*len(r.Labels))
		row[0] = name
		for label, p := range r.Probabilities[i] {
			best := linearmodel.Best(p)
			row[1+2*label] = r.Labels[label].Values[best]
			row[2+2*label] = strconv.FormatFloat(float64(p[best]), 'f', 3, 32)
		}
		if r.AnswersFor != eachImage {
			row = append(row, strconv.Itoa(r.sizes[i]), r.Files[i][0])
		}
		rows = append(rows, images.Defused(row))
	}
	var b strings.Builder
	_ = csv.NewWriter(&b).WriteAll(rows) // a Builder takes all
	return b.String()
}

// figures is a table with a row for each value of each label that the images have.
func (r *Result) figures() string {
	var b strings.Builder
	columns := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(columns, "label\tvalue\twith\twithout\tAUC\tsensitivity %s\tfrom a probability of\n", r.Curves.AtSpecificity())
	for _, row := range r.Curves.Rows {
		if row.AUC == nil {
			continue
		}
		threshold := "none"
		if row.Threshold != nil {
			threshold = strconv.FormatFloat(float64(*row.Threshold), 'g', 4, 32)
		}
		fmt.Fprintf(columns, "%s\t%s\t%.0f\t%.0f\t%s\t%s\t%s\n", terminal.Harmless(row.Label), terminal.Harmless(row.Value),
			row.With, row.Without, row.AUC.Decimal(), row.Sensitivity.Percent(), threshold)
	}
	_ = columns.Flush() // a Builder takes all
	fmt.Fprintf(&b, "Each %s counts once. The 99 %% intervals assume that they are of different people. No ε covers these figures.\n", r.AnswersFor)
	return b.String()
}
