package annotation

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// parseVOC reads Pascal VOC's XML, whose coordinates count pixels from 1 and include both ends.
func (m *Marks) parseVOC(text []byte) error {
	var file struct {
		XMLName xml.Name `xml:"annotation"`
		Width   string   `xml:"size>width"`
		Height  string   `xml:"size>height"`
		Objects []struct {
			Name   string `xml:"name"`
			Left   string `xml:"bndbox>xmin"`
			Top    string `xml:"bndbox>ymin"`
			Right  string `xml:"bndbox>xmax"`
			Bottom string `xml:"bndbox>ymax"`
		} `xml:"object"`
	}
	if !utf8.Valid(text) {
		text, _ = charmap.Windows1252.NewDecoder().Bytes(text) // it takes any bytes
	}
	d := xml.NewDecoder(bytes.NewReader(text))
	d.Strict = false // tools leave & in paths as it is
	d.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	if d.Decode(&file) != nil {
		return errors.New("is no XML in the form of Pascal VOC: export it again")
	}
	h, _ := number(file.Height) // some tools leave the size empty, or 0
	w, _ := number(file.Width)
	m.state(h, w)
	for _, o := range file.Objects {
		s := shape{value: tidy(o.Name)}
		for i, text := range []string{o.Left, o.Top, o.Right, o.Bottom} {
			var ok bool
			if s.box[i], ok = number(text); !ok {
				return errors.New("has an object without xmin, ymin, xmax and ymax: correct it")
			}
		}
		s.box[0], s.box[1] = s.box[0]-1, s.box[1]-1
		if err := m.add(s); err != nil {
			return err
		}
	}
	return nil
}

// number also takes a decimal comma.
func number(text string) (float32, bool) {
	v, err := strconv.ParseFloat(strings.Replace(strings.TrimSpace(text), ",", ".", 1), 32)
	return float32(v), err == nil
}

// state notes the image's size, if a file gives one.
func (m *Marks) state(h, w float32) {
	if h >= 1 && w >= 1 {
		m.h, m.w = int(min(h, 1<<30)), int(min(w, 1<<30))
	}
}
