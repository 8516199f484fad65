package preflight

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
)

const sheetColumns, maxSheetRows = 12, 200

// ContactSheet shows a row of images for each class and each kind of region, spread evenly over it.
func (d Data) ContactSheet() images.Grid {
	labels, rows := d.sheetRows()
	_, h, w := d.Images.Shape()
	panel := d.panel(fmt.Sprintf("as the run sees them, %dx%d", h, w), rows, d.Images.Image)
	if of := dataset.AnnotationsOf(d.Images); of != nil {
		outlines := &images.Regions{Schema: d.Config.Annotations.Schema(), Annotation: of}
		for r, row := range rows {
			for k, i := range row {
				panel.Rows[r][k] = outlines.Outlined(i, panel.Rows[r][k])
			}
		}
	}
	if n := len(d.Images.Classes()); n > maxSheetRows {
		panel.Title += fmt.Sprintf("; the first %d of %d classes", maxSheetRows, n)
	}
	title := "PRIVATE: real images, do not share"
	if d.Config.Public {
		title = "real images"
	}
	return images.Grid{Title: title, RowLabels: labels, Panels: []images.Panel{panel}, Scale: 2}
}

// FillPanel shows what data.transform.fill cuts off the contact sheet's images, which must come from files.
func (d Data) FillPanel() (images.Panel, error) {
	_, rows := d.sheetRows()
	previews, err := d.Images.(*dataset.Opened).PreviewFill(slices.Concat(rows...))
	return d.panel("whole; --fill cuts off the dimmed parts", rows, func(i int) []uint8 { return previews[i] }), err
}

// sheetRows are the indices of the images that are shown in each row.
func (d Data) sheetRows() (labels []string, rows [][]int) {
	members := make([][]int, min(len(d.Images.Classes()), maxSheetRows))
	for i := range d.Images.Len() {
		if label := d.Images.Label(i); label < len(members) {
			members[label] = append(members[label], i)
		}
	}
	labels = slices.Clone(d.Images.Classes()[:len(members)])
	if ofKind := d.countRegions().ofKind; ofKind != nil {
		if len(members) == 1 { // the other rows say more
			labels, members = nil, nil
		}
		for kind, name := range append(slices.Clone(d.Config.Annotations.Kinds), "no region") {
			if ofKind[kind] != nil {
				labels, members = append(labels, name), append(members, ofKind[kind])
			}
		}
	}
	rows = make([][]int, len(members))
	for label, all := range members {
		n := min(len(all), sheetColumns)
		for k := range n {
			rows[label] = append(rows[label], all[k*len(all)/n])
		}
	}
	return labels, rows
}

func (d Data) panel(title string, rows [][]int, pixels func(image int) []uint8) images.Panel {
	c, h, w := d.Images.Shape()
	panel := images.Panel{Title: title, Rows: make([][]images.Image, len(rows))}
	for label, row := range rows {
		for _, i := range row {
			panel.Rows[label] = append(panel.Rows[label], images.Image{C: c, H: h, W: w, Pix: pixels(i)})
		}
	}
	return panel
}
