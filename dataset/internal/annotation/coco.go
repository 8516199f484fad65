package annotation

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"github.com/dploda/dploda/dataset/internal/table"
)

var errCOCO = errors.New("is no JSON in the form of COCO, or has more than 1 GiB: export it again")

// cocoID is a number or a string.
type cocoID string

func (id *cocoID) UnmarshalJSON(text []byte) error {
	*id = cocoID(bytes.Trim(text, `"`))
	return nil
}

// cocoEntry is an element of any of a COCO file's three lists.
type cocoEntry struct {
	ID            cocoID
	Name          string
	FileName      string `json:"file_name"`
	Height, Width json.Number
	ImageID       cocoID `json:"image_id"`
	CategoryID    cocoID `json:"category_id"`
	IsCrowd       cocoID
	BBox          json.RawMessage
	Segmentation  json.RawMessage
}

// parseCOCO streams the lists, which may come in any order.
func parseCOCO(file io.Reader) (collection, error) {
	c, images, objects, categories := newCollection(), map[cocoID]*record{}, map[cocoID]*record{}, map[string]string{}
	lists := map[string]func(e cocoEntry){
		"categories": func(e cocoEntry) { categories[string(e.ID)] = tidy(e.Name) },
		"images": func(e cocoEntry) {
			r, added := c.record(e.FileName)
			if other := images[e.ID]; other != nil {
				other.fail(errors.New("gives its id to several images: number them anew"))
				r.fail(other.err)
			}
			if images[e.ID] = r; !added {
				r.fail(errTwice)
			}
			h, _ := number(string(e.Height)) // the size may be absent
			w, _ := number(string(e.Width))
			r.state(h, w)
		},
		"annotations": func(e cocoEntry) {
			if objects[e.ImageID] == nil {
				objects[e.ImageID] = new(record)
			}
			if r := objects[e.ImageID]; r.err == nil {
				r.err = r.addCOCO(e)
			}
		},
	}
	if err := eachEntry(json.NewDecoder(asUTF8(io.LimitReader(file, table.MaxBytes))), lists); err != nil || len(images) == 0 {
		return c, errCOCO
	}
	for id, r := range images {
		own := objects[id]
		if own == nil {
			continue
		}
		r.fail(own.err)
		if own.h > 0 && r.h > 0 && (own.h != r.h || own.w != r.w) {
			r.fail(errRunsSize)
		}
		r.state(float32(own.h), float32(own.w))
		r.shapes = own.shapes
		for i, s := range r.shapes {
			name, known := categories[s.value]
			if r.shapes[i].value = name; !known {
				r.fail(errors.New("has an object of a category that it does not list: add it"))
			}
		}
	}
	return c, nil
}

// eachEntry hands the elements of a JSON object's lists to the functions of their names.
func eachEntry(d *json.Decoder, lists map[string]func(cocoEntry)) error {
	if open, err := d.Token(); err != nil || open != json.Delim('{') {
		return errCOCO
	}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return err
		}
		name, _ := key.(string)
		take := lists[name]
		if take == nil {
			if err := d.Decode(new(json.RawMessage)); err != nil {
				return err
			}
			continue
		}
		if open, err := d.Token(); err != nil || open != json.Delim('[') {
			return errCOCO
		}
		for d.More() {
			var e cocoEntry
			if err := d.Decode(&e); err != nil {
				return err
			}
			take(e)
		}
		if _, err := d.Token(); err != nil {
			return err
		}
	}
	_, err := d.Token()
	return err
}

var (
	errRuns     = errors.New("has a run-length encoding that does not fill its size: export it again")
	errRunsSize = errors.New("has a run-length encoding of another size than its image: export it again")
)

func (m *Marks) addCOCO(e cocoEntry) error {
	s := shape{value: string(e.CategoryID), crowd: e.IsCrowd == "1" || e.IsCrowd == "true"}
	var box []json.Number // Roboflow writes some as strings
	boxed := json.Unmarshal(e.BBox, &box) == nil && len(box) == 4
	for i := 0; boxed && i < 4; i++ {
		s.box[i], boxed = number(string(box[i]))
	}
	s.box = boxOf(Size, s.box)
	var flat []float32
	switch {
	case bytes.HasPrefix(e.Segmentation, []byte("{")):
		if err := m.decodeRuns(&s, e.Segmentation); err != nil {
			return err
		}
	case len(e.Segmentation) > maxNoteBytes:
		return errVertices
	case e.Segmentation == nil:
	case json.Unmarshal(e.Segmentation, &flat) == nil:
		if len(flat) > 0 {
			s.polygons = [][]float32{flat}
		}
	default:
		var polygons [][]float32
		if json.Unmarshal(e.Segmentation, &polygons) != nil {
			return errors.New("has a segmentation that is neither polygons nor a run-length encoding: export it again")
		}
		for _, p := range polygons {
			if len(p) > 0 {
				s.polygons = append(s.polygons, p)
			}
		}
	}
	if !boxed && !s.outlined() {
		return errors.New("has an object without a bbox or a segmentation: export it again")
	}
	return m.add(s)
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
