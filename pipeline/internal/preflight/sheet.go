package preflight

import (
	"fmt"

	"github.com/dploda/dploda/internal/format/images"
)

const sheetColumns, maxSheetRows = 12, 200

// ContactSheet shows a row of images for each class, spread evenly over the class.
func (d Data) ContactSheet() images.Grid {
	classes := d.Images.Classes()
	members := make([][]int, min(len(classes), maxSheetRows))
	for i := range d.Images.Len() {
		if label := d.Images.Label(i); label < len(members) {
			members[label] = append(members[label], i)
		}
	}
	c, h, w := d.Images.Shape()
	panel := images.Panel{Title: fmt.Sprintf("as the run sees them, %dx%d", h, w), Rows: make([][]images.Image, len(members))}
	if len(members) < len(classes) {
		panel.Title += fmt.Sprintf("; the first %d of %d classes", len(members), len(classes))
	}
	for label, all := range members {
		n := min(len(all), sheetColumns)
		for k := range n {
			panel.Rows[label] = append(panel.Rows[label], images.Image{C: c, H: h, W: w, Pix: d.Images.Image(all[k*len(all)/n])})
		}
	}
	title := "PRIVATE: real images, do not share"
	if d.Config.Public {
		title = "real images"
	}
	return images.Grid{Title: title, RowLabels: classes[:len(members)], Panels: []images.Panel{panel}, Scale: 2}
}
