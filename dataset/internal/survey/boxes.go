package survey

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset/internal/datadir"
	"github.com/dploda/dploda/internal/display/terminal"
)

const cropBoxes = "No boxes of these images were understood there, and the synthetic images will come without boxes: name the images as their files are called, and the columns of a table with --box-columns"

var cocoKeys = regexp.MustCompile(`"(annotations|categories|licenses)"\s*:\s*\[|"bbox"\s*:|"images"\s*:\s*\[\s*\{[^{}]*"file_name"`)

// findCOCO is the index of the first file that begins like COCO annotations, or -1.
func findCOCO(t datadir.Dir, files []string) int {
	return slices.IndexFunc(files, func(file string) bool {
		return strings.EqualFold(path.Ext(file), ".json") && cocoKeys.Match(head(t, file))
	})
}

// mentionAnnotations speaks of annotations that no question is about, as once the owner has answered it.
func (p *Proposal) mentionAnnotations(t datadir.Dir) {
	const mostOpened = 20 // COCO has a file for each split
	t.Ignore = nil
	all := t.ReadableFiles()
	var files []string
	for _, f := range all {
		if len(files) < mostOpened && strings.EqualFold(path.Ext(f.Path), ".json") {
			files = append(files, f.Path)
		}
	}
	example := besideEach(all)
	if i := findCOCO(t, files); i >= 0 {
		example = files[i]
	}
	if example != "" && len(p.Questions) == 0 {
		p.Remarks = append(p.Remarks, fmt.Sprintf("any boxes or outlines in files such as %s are set aside: the synthetic images will come without boxes or masks", example))
	}
}

// askAboutCOCO reports whether one of some files holds COCO annotations, and asks if so.
func (p *Proposal) askAboutCOCO(t datadir.Dir, files []string) bool {
	i := findCOCO(t, files)
	if i >= 0 {
		p.Layout.Paths = "**"
		p.ask("%s holds COCO annotations, which label objects and not images. %s. To train on whole images of one class, say --paths '**' (data.paths)", files[i], cropBoxes)
	}
	return i >= 0
}

var (
	boxColumn        = regexp.MustCompile(`^(b|bounding)box|^boxes$|^regionshapeattributes$`)
	coordinateColumn = regexp.MustCompile(`^(b?box|roi)?([xy](min|max|[12]|c|center|centre|tl|br)?|(min|max|c|center|centre)[xy]|left|top|right|bottom|w|h|width|height)$`)
)

// hasBoxes judges a table by the names of its columns.
func hasBoxes(columns []string) bool {
	coordinates := slices.DeleteFunc(slices.Clone(columns), func(name string) bool { return !coordinateColumn.MatchString(plain(name)) })
	return len(coordinates) >= 4 || slices.ContainsFunc(columns, func(name string) bool { return boxColumn.MatchString(plain(name)) })
}

// mentionBoxes asks about a table whose rows are boxes. Once the owner has named the column of the
// classes, it only remarks on it.
func (f *tableFacts) mentionBoxes(p *Proposal, labelGiven bool) {
	if !hasBoxes(f.names()) {
		return
	}
	remark := fmt.Sprintf("the rows of %s describe boxes, but the whole image gets the labels of its boxes. %s", f.spec.File, cropBoxes)
	if label := p.Layout.Table.Label; labelGiven || label == "" {
		p.Remarks = append(p.Remarks, remark)
	} else {
		p.ask("%s. To train on whole images, say --label %s (data.table.label)", remark, terminal.Quote(label))
	}
}
