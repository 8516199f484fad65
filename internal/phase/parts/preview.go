package parts

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/watch"
)

// PreviewFile shows the first images of each class while a sampling is under way.
const PreviewFile = "preview.png"

const previewClasses = 20

// Preview returns an Images.OnPart that keeps the picture at path up to date, and hands each part to
// show unless that is nil. A picture that cannot be written does not stop the sampling.
func Preview(g *sampler.Generator, path string, show func(dataset.Dataset), obs watch.Observer) func([]int, []uint8) {
	shape, rows, names := g.Base.Codec().Image, map[int][]images.Image{}, images.Legible(g.Classes)
	return func(indices []int, pixels []uint8) {
		pixels = g.Rounded(pixels)
		labels, changed := make([]uint16, len(indices)), false
		for k, i := range indices {
			class := g.Class(i)
			labels[k] = uint16(class)
			if row := rows[class]; len(row) < sampler.GridColumns && (row != nil || len(rows) < previewClasses) {
				image := images.Image{C: shape.C, H: shape.H, W: shape.W, Pix: slices.Clone(pixels[k*shape.Len():][:shape.Len()])}
				rows[class], changed = append(row, g.Regions().Outlined(i, image)), true
			}
		}
		part, err := dataset.NewMemory(shape.C, shape.H, shape.W, g.Classes, pixels, labels)
		if err == nil && show != nil {
			show(part)
		}
		if err == nil && changed {
			grid := images.Grid{Title: "the first images", Scale: 2, Panels: make([]images.Panel, 1)}
			for _, class := range slices.Sorted(maps.Keys(rows)) {
				grid.RowLabels, grid.Panels[0].Rows = append(grid.RowLabels, names[class]), append(grid.Panels[0].Rows, rows[class])
			}
			err = grid.Write(path)
		}
		if err != nil {
			obs.Note(fmt.Sprintf("there is no preview: %v", err))
		}
	}
}
