package annotation

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/table"
)

// A scalar is any JSON value as text, since tools write numbers as strings, and ids as either.
type scalar string

func (s *scalar) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, (*string)(s))
	}
	if string(text) != "null" {
		*s = scalar(text)
	}
	return nil
}

// number is 0 where there is none.
func (s scalar) number() float32 {
	v, _ := number(string(s))
	return v
}

// cocoEntry is an element of any of a COCO file's three lists.
type cocoEntry struct {
	ID, Name, Height, Width        scalar
	FileName                       scalar `json:"file_name"`
	ImageID                        scalar `json:"image_id"`
	CategoryID                     scalar `json:"category_id"`
	Mode                           scalar `json:"bbox_mode"` // Detectron2's
	Rotation, Area                 scalar
	BBox, Segmentation, Attributes json.RawMessage
}

// readCOCO takes the lists in any order. Ids tie the entries of different images together, so what is
// wrong with them is wrong with the whole file.
func (r *Reader) readCOCO(c *collection, file string) error {
	text, err := r.content(file, table.MaxBytes)
	if err != nil {
		return err
	}
	if err := table.CheckJSON(text); err != nil {
		return fmt.Errorf("cannot be read: %w", err)
	}
	images, objects, categories := map[string]*record{}, map[string]*record{}, map[string]string{}
	id := func(s scalar) string { return table.ClassName(string(s)) } // pandas writes 1.0
	err = eachEntry(text, func(list string, e cocoEntry) error {
		switch key := id(e.ID); list {
		case "categories":
			if other, taken := categories[key]; taken && other != tidy(string(e.Name)) {
				return errors.New("gives its id to several categories: number them anew")
			}
			categories[key] = tidy(string(e.Name))
		case "images":
			image, added := c.record(string(e.FileName))
			if other := images[key]; key == "" || other != nil && other != image {
				return errors.New("has no id of its own: number the images anew")
			} else if !added && other == nil {
				image.conflict = errTwice
			}
			images[key] = image
			image.fail(image.state(e.Height.number(), e.Width.number()))
		case "annotations":
			if key = id(e.ImageID); objects[key] == nil {
				objects[key] = &record{Marks: c.empty}
			}
			if own := objects[key]; own.err == nil {
				own.err = own.addCOCO(e, id(e.CategoryID))
			}
		}
		return nil
	})
	if err == nil && len(images) == 0 {
		err = errCOCO
	}
	if err != nil {
		return err
	}
	for key, own := range objects {
		image := images[key]
		if image == nil {
			c.orphans += max(len(own.shapes), 1)
			continue
		}
		if image.fail(own.err); image.state(float32(own.h), float32(own.w)) != nil {
			image.fail(errRunsSize)
		}
		image.shapes = own.shapes
		for i, s := range image.shapes {
			name, known := categories[s.value]
			if image.shapes[i].value = name; !known {
				image.fail(errors.New("has an object of a category that it does not list: add it"))
			}
		}
	}
	return nil
}

// eachEntry visits the elements of the three lists in valid JSON.
func eachEntry(text []byte, visit func(list string, e cocoEntry) error) error {
	d := json.NewDecoder(bytes.NewReader(text))
	opens := func(with json.Delim) bool {
		token, _ := d.Token()
		return token == with
	}
	if !opens('{') {
		return errCOCO
	}
	for d.More() {
		key, _ := d.Token()
		list, _ := key.(string)
		if !slices.Contains([]string{"images", "annotations", "categories"}, list) {
			_ = d.Decode(new(json.RawMessage))
			continue
		}
		if !opens('[') {
			return errCOCO
		}
		for n := 1; d.More(); n++ {
			var e cocoEntry
			err := d.Decode(&e)
			if err != nil {
				err = errors.New("is no JSON object: export it again")
			} else {
				err = visit(list, e)
			}
			if err != nil {
				return fmt.Errorf("cannot be read: entry %d of %q %w", n, list, err)
			}
		}
		_, _ = d.Token()
	}
	return nil
}

var (
	errCOCO     = errors.New("is no JSON in the form of COCO, with the lists images, annotations and categories: export it again")
	errRuns     = errors.New("has a run-length encoding that does not fill its size: export it again")
	errRunsSize = errors.New("has a run-length encoding of another size than its image: export it again")
)

func (m *Marks) addCOCO(e cocoEntry, category string) error {
	s := shape{value: category}
	var box []scalar
	boxed := json.Unmarshal(e.BBox, &box) == nil && len(box) == 4
	for i := 0; boxed && i < 4; i++ {
		s.box[i], boxed = number(string(box[i]))
	}
	form := Size
	switch mode := strings.TrimPrefix(string(e.Mode), "BoxMode."); {
	case slices.Contains([]string{"", "1", "XYWH_ABS"}, mode):
	case mode == "0" || mode == "XYXY_ABS":
		form = Corners
	default:
		return errors.New("has a bbox_mode other than XYWH_ABS and XYXY_ABS: convert its boxes")
	}
	if !boxed {
		s.box = [4]float32{}
	}
	if b, area := s.box, e.Area.number(); form == Size && area > 0 && b[2] > b[0] && abs((b[2]-b[0])*(b[3]-b[1])-area) < area/1000 && abs(b[2]*b[3]-area) > area/10 {
		s.cornersByArea = true
	}
	s.box = boxOf(form, s.box)
	if err := m.outline(&s, e.Segmentation); err != nil {
		return err
	}
	if !boxed && !s.outlined() {
		return errors.New("has an object with neither a bbox of four numbers nor a segmentation with an area: export it again")
	}
	var cvat struct{ Rotation scalar }
	_ = json.Unmarshal(e.Attributes, &cvat) // other tools have other attributes
	if !s.outlined() {
		s.degrees = cmp.Or(cvat.Rotation.number(), e.Rotation.number())
	}
	return m.add(s)
}

// outline reads a segmentation. Polygons without an area, such as two corners, leave the shape its box.
func (m *Marks) outline(s *shape, segmentation []byte) error {
	var flat []float32
	switch {
	case bytes.HasPrefix(segmentation, []byte("{")):
		return m.decodeRuns(s, segmentation)
	case len(segmentation) > maxNoteBytes:
		return errVertices
	case segmentation == nil:
	case json.Unmarshal(segmentation, &flat) == nil:
		s.polygons = [][]float32{flat}
	case json.Unmarshal(segmentation, &s.polygons) != nil:
		return errors.New("has a segmentation that is neither polygons nor a run-length encoding: export it again")
	case !slices.ContainsFunc(s.polygons, func(p []float32) bool { return len(p) != 2 }): // a list of points
		s.polygons = [][]float32{slices.Concat(s.polygons...)}
	}
	if s.polygons = slices.DeleteFunc(s.polygons, func(p []float32) bool { return len(p) == 0 || len(p)%2 == 0 && isLine(p) }); len(s.polygons) == 0 {
		s.polygons = nil
	}
	return nil
}

// decodeRuns reads either form of COCO's RLE, and takes the box from it.
func (m *Marks) decodeRuns(s *shape, text []byte) error {
	var rle struct {
		Size   [2]uint16
		Counts json.RawMessage
	}
	var packed string
	if json.Unmarshal(text, &rle) != nil || json.Unmarshal(rle.Counts, &packed) != nil && json.Unmarshal(rle.Counts, &s.runs) != nil {
		return errRuns
	}
	// Five bits a letter, the lowest first, with a sign; from the fourth on, the difference to two runs before.
	for value, shift, i := int64(0), 0, 0; i < len(packed); i++ {
		letter := int64(packed[i]) - '0'
		if letter < 0 || letter > 63 || shift > 30 {
			return errRuns
		}
		value, shift = value|(letter&31)<<shift, shift+5
		if letter&32 != 0 {
			continue
		}
		if letter&16 != 0 {
			value -= 1 << shift
		}
		if n := len(s.runs); n > 2 {
			value += int64(s.runs[n-2])
		}
		s.runs, value, shift = append(s.runs, uint32(value)), 0, 0
	}
	h, w, at := int(rle.Size[0]), int(rle.Size[1]), 0
	if h*w == 0 {
		return errRuns
	}
	left, top, right, bottom := w, h, 0, 0
	for i, n := range s.runs {
		if first, last := at, at+int(n)-1; i%2 == 1 && n > 0 {
			left, right, top, bottom = min(left, first/h), last/h+1, min(top, first%h), max(bottom, last%h+1)
			if first/h != last/h {
				top, bottom = 0, h
			}
		}
		at += int(n)
	}
	if at != h*w {
		return errRuns
	}
	if m.h > 0 && (m.h != h || m.w != w) {
		return errRunsSize
	}
	m.h, m.w, s.box = h, w, [4]float32{float32(min(left, right)), float32(min(top, bottom)), float32(right), float32(bottom)}
	return nil
}
