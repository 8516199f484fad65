package annotation

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/dploda/dploda/internal/format/plaintext"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode"
)

type vocObject struct {
	Name       string `xml:"name"`
	Left       string `xml:"bndbox>xmin"`
	Top        string `xml:"bndbox>ymin"`
	Right      string `xml:"bndbox>xmax"`
	Bottom     string `xml:"bndbox>ymax"`
	Angle      scalar `xml:"angle"` // in no agreed unit
	Attributes []struct {
		Name  string `xml:"name"`
		Value string `xml:"value"`
	} `xml:"attributes>attribute"` // CVAT's
	Rotated *struct {
		X       string `xml:"cx"`
		Y       string `xml:"cy"`
		W       string `xml:"w"`
		H       string `xml:"h"`
		Radians scalar `xml:"angle"`
	} `xml:"robndbox"` // roLabelImg's
}

// readVOC reads Pascal VOC's XML, whose coordinates count pixels from 1 and include both ends.
func (r *Reader) readVOC(m *Marks, _, name string) error {
	text, err := r.text(name)
	notUTF8 := errors.Is(err, plaintext.ErrEncoding) // its declaration may name another encoding
	if err != nil && !notUTF8 {
		return err
	}
	var file struct {
		XMLName xml.Name    `xml:"annotation"`
		Width   scalar      `xml:"size>width"` // some tools leave the size empty, or 0
		Height  scalar      `xml:"size>height"`
		Objects []vocObject `xml:"object"`
	}
	d := xml.NewDecoder(strings.NewReader(text))
	d.Strict = false // tools leave & in paths as it is
	d.CharsetReader = func(declared string, r io.Reader) (io.Reader, error) {
		if !notUTF8 { // editors convert a file and leave its declaration
			return r, nil
		}
		e, err := htmlindex.Get(declared)
		if err != nil {
			return nil, err
		}
		notUTF8 = e == unicode.UTF8
		return e.NewDecoder().Reader(r), nil
	}
	err = d.Decode(&file)
	if notUTF8 {
		return plaintext.ErrEncoding
	}
	if err != nil {
		line, _ := d.InputPos()
		return fmt.Errorf("is no XML in the form of Pascal VOC from line %d on: export it again", line)
	}
	err = m.state(file.Height.number(), file.Width.number())
	for _, o := range file.Objects {
		if err == nil {
			err = m.addVOC(o)
		}
	}
	return err
}

func (m *Marks) addVOC(o vocObject) error {
	s, cells, rotated := shape{value: tidy(o.Name)}, []string{o.Left, o.Top, o.Right, o.Bottom}, o.Rotated != nil
	if b := o.Rotated; rotated {
		cells, s.degrees = []string{b.X, b.Y, b.W, b.H}, b.Radians.number()*180/math.Pi
	}
	if o.Angle.number() != 0 {
		return errors.New("has an angle of rotation in an unknown unit: write it in radians, within robndbox")
	}
	for _, a := range o.Attributes {
		if a.Name == "rotation" {
			s.degrees = scalar(a.Value).number()
		}
	}
	for i, cell := range cells {
		var ok bool
		if s.box[i], ok = number(cell); !ok {
			return errors.New("has an object without xmin, ymin, xmax and ymax: correct it")
		}
	}
	if rotated {
		s.box = boxOf(Centre, s.box)
	} else if !m.relative && !inFractions(s.box) {
		s.box[0], s.box[1] = s.box[0]-1, s.box[1]-1
	}
	return m.add(s)
}
