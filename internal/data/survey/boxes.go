package survey

import (
	"regexp"
	"slices"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

var (
	boxColumn        = regexp.MustCompile(`^(b|bounding)box|^boxes$|^regionshapeattributes$`)
	coordinateColumn = regexp.MustCompile(`^(b?box|roi)?([xy](min|max|[12]|c|center|centre|tl|br)?|(min|max|c|center|centre)[xy]|left|top|right|bottom|w|h|width|height)$`)
)

// hasBoxes reports whether a table's column names suggest boxes.
func hasBoxes(columns []string) bool {
	coordinates := slices.DeleteFunc(slices.Clone(columns), func(name string) bool { return !coordinateColumn.MatchString(plain(name)) })
	return len(coordinates) >= 4 || slices.ContainsFunc(columns, func(name string) bool { return boxColumn.MatchString(plain(name)) })
}

// mentionBoxes warns that a table's rows are boxes, whose labels would go to the whole image. That is a question, or
// only a remark once the owner has named the column of the classes.
func (f *tableFacts) mentionBoxes(p *Proposal, labelGiven bool) {
	if !hasBoxes(f.names()) {
		return
	}
	remark := problem.TableOfBoxes.Errorf("the rows of %s describe boxes, but the whole image gets the labels of its boxes", f.spec.File)
	if label := p.Layout.Table.Label; labelGiven || label == "" {
		p.Remarks = append(p.Remarks, remark)
	} else {
		p.ask(problem.TableOfBoxes, "%v. To train on whole images, say --label %s (data.table.label)", remark, terminal.Quote(label))
	}
}
