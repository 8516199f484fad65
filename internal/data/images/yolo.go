package images

import (
	"fmt"
	"path/filepath"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/system/disk"
)

// What Ultralytics finds beside a folder called images.
const (
	YOLOFolder = "labels"
	YOLOFile   = "data.yaml"
)

const yoloHead = `# Ultralytics needs a val. Point it at real images: a score on the training images says nothing.
train: images
val: images
names:
`

// WriteYOLO stores a line for each object: its box or, of a mask, its outer contour.
func WriteYOLO(folder string, l Layout) error {
	err := writeTwins(filepath.Join(folder, YOLOFolder), ".txt", l, func(a regions.Annotation) (text []byte, _ error) {
		point := func(x, y float64) { text = fmt.Appendf(text, " %.6f %.6f", x/float64(l.W), y/float64(l.H)) }
		for j, polygons := range l.Regions.outlines(a) {
			text = fmt.Append(text, a.Objects[j].Kind)
			if c := l.corners(a.Objects[j].Box); l.Regions.Boxes {
				point(float64(c[0]+c[2])/2, float64(c[1]+c[3])/2)
				point(float64(c[2]-c[0]), float64(c[3]-c[1]))
			} else {
				for _, p := range polygons[0] {
					point(float64(p.X), float64(p.Y))
				}
			}
			text = append(text, '\n')
		}
		return text, nil
	})
	if err != nil {
		return err
	}
	text := []byte(yoloHead)
	for k, name := range l.Regions.Kinds {
		text = fmt.Appendf(text, "  %d: %q\n", k, name)
	}
	return disk.Write(filepath.Join(folder, YOLOFile), text)
}
