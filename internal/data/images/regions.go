package images

import (
	"encoding/binary"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"image"
	"image/color"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/system/disk"
)

// What lies beside a folder of images that have regions.
const (
	MasksFolder = "masks"
	BoxesCSV    = "boxes.csv"
	PairsFile   = metadataFile // for Hugging Face datasets
)

// Regions are the masks or boxes of images.
type Regions struct {
	regions.Schema
	// Annotation has the images' size. The objects of a mask are its components.
	Annotation func(i int) regions.Annotation
}

// kindColours are all lighter than mid-grey, so that a reader who thresholds a mask's grey finds every kind.
var kindColours = [regions.MaxKinds]color.RGBA{
	{0, 255, 64, 255}, {255, 96, 255, 255}, {255, 225, 25, 255}, {0, 224, 255, 255},
	{255, 144, 32, 255}, {160, 160, 255, 255}, {255, 104, 104, 255}, {191, 239, 69, 255},
	{250, 190, 212, 255}, {64, 192, 168, 255}, {220, 190, 255, 255}, {200, 160, 96, 255},
	{170, 255, 195, 255}, {96, 168, 255, 255}, {255, 216, 177, 255}, {176, 176, 32, 255},
}

// EncodeMask returns a PNG file with a palette, as Pascal VOC has them: programs read 0, or 1 plus a kind,
// and people see colours. A single kind is white. The file is valid until the next call.
func (e *Encoder) EncodeMask(a regions.Annotation, kinds int) ([]byte, error) {
	palette := color.Palette{color.Black} // all 17 entries, since fewer would be packed into 4 bits or less
	for _, c := range kindColours {
		palette = append(palette, c)
	}
	if kinds == 1 {
		palette[1] = color.White
	}
	return e.encode(&image.Paletted{Pix: a.Mask, Stride: a.W, Rect: image.Rect(0, 0, a.W, a.H), Palette: palette})
}

// corners are xmin, ymin, xmax and ymax, at the outer edges of a box's pixels.
func (l Layout) corners(b regions.Box) [4]int {
	top, left, bottom, right := b.Pixels(l.H, l.W)
	return [4]int{left, top, right, bottom}
}

// BBox is x, y, width and height in pixels, as COCO has them.
func (l Layout) BBox(b regions.Box) [4]int {
	c := l.corners(b)
	return [4]int{c[0], c[1], c[2] - c[0], c[3] - c[1]}
}

// WriteRegions stores a layout's masks or boxes, if it has any, in the folder that holds its images/.
func WriteRegions(folder string, l Layout) error {
	if l.Regions == nil {
		return nil
	}
	if err := writePairs(filepath.Join(folder, PairsFile), l); err != nil {
		return err
	}
	if l.Regions.Boxes {
		return writeBoxes(filepath.Join(folder, BoxesCSV), l)
	}
	encoder := NewEncoder()
	return writeTwins(filepath.Join(folder, MasksFolder), ".png", l, func(a regions.Annotation) ([]byte, error) { return encoder.EncodeMask(a, len(l.Regions.Kinds)) })
}

// writePairs stores a line for each image, with its labels, its mask's file and its objects.
func writePairs(path string, l Layout) error {
	f, header, types := &Folder{layout: l, names: l.folders()}, []string{"label"}, []string{"string"}
	if l.Metadata != nil {
		header, types = l.Metadata.Header(), l.Metadata.Types()
	}
	return disk.Stream(path, func(w io.Writer) (err error) {
		for i := 0; i < l.Images && err == nil; i++ {
			boxes, kinds, cells := [][4]int{}, []int{}, []string{l.Classes[l.Label(i)]}
			for _, o := range l.Regions.Annotation(i).Objects {
				boxes, kinds = append(boxes, l.BBox(o.Box)), append(kinds, o.Kind)
			}
			line := map[string]any{"objects": map[string]any{"bbox": boxes, "category": kinds}}
			if !l.Regions.Boxes {
				line["mask_file_name"] = MasksFolder + "/" + f.file(i)
			}
			if l.Metadata != nil {
				cells = l.Cells(i)
			}
			for j, cell := range cells {
				if line[header[j]] = cell; types[j] != "string" {
					line[header[j]] = json.RawMessage(strings.ToLower(cell))
				}
			}
			var rest []byte
			if rest, err = json.Marshal(line); err == nil { // the name comes first, by which inspect knows the file; it needs no escapes
				_, err = fmt.Fprintf(w, `{"file_name":"images/%s",%s`+"\n", f.file(i), rest[1:])
			}
		}
		return err
	})
}

// writeTwins stores a file for each image, under the path and the stem that it has in its Folder.
func writeTwins(path, extension string, l Layout, encode func(regions.Annotation) ([]byte, error)) error {
	f, err := CreateFolderOf(path, l, extension, func(i int, _ []uint8) ([]byte, error) { return encode(l.Regions.Annotation(i)) })
	for i := 0; i < l.Images && err == nil; i++ {
		err = f.Add(nil)
	}
	if err != nil {
		return err
	}
	return f.Close()
}

func writeBoxes(path string, l Layout) error {
	f, kinds := &Folder{layout: l, names: l.folders()}, Defused(l.Regions.Kinds)
	return disk.Stream(path, func(file io.Writer) error {
		w := csv.NewWriter(file)
		err := w.Write([]string{"image", "class", "xmin", "ymin", "xmax", "ymax"})
		for i := 0; i < l.Images && err == nil; i++ {
			for _, o := range l.Regions.Annotation(i).Objects {
				line := []string{f.file(i), kinds[o.Kind]}
				for _, at := range l.corners(o.Box) {
					line = append(line, strconv.Itoa(at))
				}
				err = w.Write(line)
			}
		}
		w.Flush()
		return w.Error()
	})
}

// writeRegions stores the masks, unless the regions are boxes, and the objects of all images as one list.
func (z *NPZ) writeRegions() error {
	l, masks := z.layout, io.Discard
	err := z.writeText("kind_names", []int{len(l.Regions.Kinds)}, func(k int) []string { return l.Regions.Kinds[k : k+1] })
	if err == nil && !l.Regions.Boxes {
		masks, err = z.beginArray("masks", "|u1", []int{l.Images, l.H, l.W})
	}
	var objects [][6]int // image, kind and corners
	for i := 0; i < l.Images && err == nil; i++ {
		a := l.Regions.Annotation(i)
		for _, o := range a.Objects {
			c := l.corners(o.Box)
			objects = append(objects, [6]int{i, o.Kind, c[0], c[1], c[2], c[3]})
		}
		_, err = masks.Write(a.Mask)
	}
	write := func(name string, from, to int, shape ...int) {
		if err != nil {
			return
		}
		err = z.writeArray(name, "<i8", shape, func(j int) (row []byte) {
			for _, value := range objects[j][from:to] {
				row = binary.LittleEndian.AppendUint64(row, uint64(value))
			}
			return row
		})
	}
	write("box_images", 0, 1, len(objects))
	write("box_kinds", 1, 2, len(objects))
	write("boxes", 2, 6, len(objects), 4)
	return err
}
