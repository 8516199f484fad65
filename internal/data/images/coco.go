package images

import (
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/system/disk"
)

// COCOFile lies beside the folder of images.
const COCOFile = "coco.json"

type cocoObject struct {
	ID           int      `json:"id"`
	Image        int      `json:"image_id"`
	Category     int      `json:"category_id"`
	Box          [4]int   `json:"bbox"`
	Area         int      `json:"area"`
	Crowd        int      `json:"iscrowd"`
	Segmentation *cocoRLE `json:"segmentation,omitempty"`
}

type cocoRLE struct {
	Size   [2]int `json:"size"`
	Counts string `json:"counts"`
}

// WriteCOCO stores a layout's regions as COCO's instances. An image's id is its number, and a category's is its value in the masks.
func WriteCOCO(folder string, l Layout) error {
	f := &Folder{layout: l, names: l.folders()}
	return disk.Stream(filepath.Join(folder, COCOFile), func(w io.Writer) (err error) {
		write := func(before string, value any) {
			text, _ := json.Marshal(value) // plain values: cannot fail
			if err == nil {
				_, err = fmt.Fprintf(w, "%s%s", before, text)
			}
		}
		var categories []any
		for k, name := range l.Regions.Kinds {
			categories = append(categories, map[string]any{"id": 1 + k, "name": name})
		}
		write(`{"info":{"description":"synthetic images of dploda"},"licenses":[],"categories":`, categories)
		before := `,"images":[`
		for i := range l.Images {
			write(before+"\n", map[string]any{"id": i, "file_name": f.file(i), "height": l.H, "width": l.W})
			before = ","
		}
		if err == nil {
			_, err = io.WriteString(w, `],"annotations":[`)
		}
		id, before := 0, ""
		for i := 0; i < l.Images && err == nil; i++ {
			for _, o := range l.cocoObjects(i) {
				id++
				o.ID = id
				write(before+"\n", o)
				before = ","
			}
		}
		if err == nil {
			_, err = io.WriteString(w, "]}\n")
		}
		return err
	})
}

func (l Layout) cocoObjects(i int) (objects []cocoObject) {
	a := l.Regions.Annotation(i)
	for _, o := range a.Objects {
		box := l.BBox(o.Box)
		objects = append(objects, cocoObject{Image: i, Category: 1 + o.Kind, Box: box, Area: box[2] * box[3]})
	}
	if !l.Regions.Boxes {
		for j, component := range a.Components() {
			objects[j].Area, objects[j].Segmentation = len(component), runLengths(a, component)
		}
	}
	return objects
}

// runLengths encodes pixels as pycocotools does: runs down the columns, each from the fourth on as
// the difference from the last but one, in signed groups of five bits.
func runLengths(a regions.Annotation, pixels []int32) *cocoRLE {
	down := make([]int, len(pixels))
	for i, p := range pixels {
		down[i] = int(p)%a.W*a.H + int(p)/a.W
	}
	slices.Sort(down)
	var runs []int
	next := 0
	for _, at := range down {
		if runs == nil || at > next {
			runs = append(runs, at-next, 0)
		}
		runs[len(runs)-1]++
		next = at + 1
	}
	if next < a.H*a.W {
		runs = append(runs, a.H*a.W-next)
	}
	var text []byte
	for i, n := range runs {
		if i > 2 {
			n -= runs[i-2]
		}
		for more := true; more; {
			group := byte(n & 31)
			n >>= 5
			if more = n != -int(group>>4); more {
				group |= 32
			}
			text = append(text, '0'+group)
		}
	}
	return &cocoRLE{[2]int{a.H, a.W}, string(text)}
}
