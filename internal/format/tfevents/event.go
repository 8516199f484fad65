// Package tfevents writes and reads the event files that TensorBoard shows: TFRecords of
// tensorflow.Event messages, as far as scalars and pictures need them.
//
// Nothing that it writes depends on a clock. An event's wall_time, which TensorBoard wants, is the
// number of its step: the time that a private step took tells how many images were in it.
package tfevents

import (
	"errors"
	"fmt"
	"math"

	"google.golang.org/protobuf/encoding/protowire"
)

// Event is what there is to show of one step.
type Event struct {
	Step     int64
	Scalars  []Scalar
	Pictures []Picture
}

// Scalar is one point of a curve. The file holds it in single precision.
type Scalar struct {
	Tag   string
	Value float64
}

// Picture is a PNG file.
type Picture struct {
	Tag           string
	Width, Height int
	PNG           []byte
}

// Numbers of fields in tensorflow's event.proto and summary.proto.
const (
	eventWallTime    protowire.Number = 1
	eventStep        protowire.Number = 2
	eventFileVersion protowire.Number = 3
	eventSummary     protowire.Number = 5

	summaryValue protowire.Number = 1

	valueTag    protowire.Number = 1
	valueSimple protowire.Number = 2
	valueImage  protowire.Number = 4

	imageHeight     protowire.Number = 1
	imageWidth      protowire.Number = 2
	imageColorspace protowire.Number = 3
	imageEncoded    protowire.Number = 4
)

// fileVersion is what the first event of a file says.
const fileVersion = "brain.Event:2"

// rgba is a colorspace of summary.proto. Readers look into the PNG file itself.
const rgba = 4

// version is the first event.
func version() []byte {
	return appendBytes(nil, eventFileVersion, []byte(fileVersion))
}

func (e Event) encode() []byte {
	var summary []byte
	for _, s := range e.Scalars {
		value := appendBytes(nil, valueTag, []byte(s.Tag))
		value = protowire.AppendFixed32(protowire.AppendTag(value, valueSimple, protowire.Fixed32Type), math.Float32bits(float32(s.Value)))
		summary = appendBytes(summary, summaryValue, value)
	}
	for _, p := range e.Pictures {
		image := appendVarint(nil, imageHeight, p.Height)
		image = appendVarint(image, imageWidth, p.Width)
		image = appendVarint(image, imageColorspace, rgba)
		image = appendBytes(image, imageEncoded, p.PNG)
		summary = appendBytes(summary, summaryValue, appendBytes(appendBytes(nil, valueTag, []byte(p.Tag)), valueImage, image))
	}
	event := appendDouble(nil, eventWallTime, float64(e.Step))
	return appendBytes(appendVarint(event, eventStep, int(e.Step)), eventSummary, summary)
}

func appendBytes(b []byte, field protowire.Number, v []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), v)
}

func appendVarint(b []byte, field protowire.Number, v int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), uint64(v))
}

func appendDouble(b []byte, field protowire.Number, v float64) []byte {
	return protowire.AppendFixed64(protowire.AppendTag(b, field, protowire.Fixed64Type), math.Float64bits(v))
}

var errDamaged = errors.New("an event is damaged")

// fields calls each for every field of a message: with its bytes or with its number.
func fields(message []byte, each func(field protowire.Number, content []byte, number uint64) error) error {
	for len(message) > 0 {
		field, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return errDamaged
		}
		message = message[n:]
		var content []byte
		var number uint64
		switch kind {
		case protowire.BytesType:
			content, n = protowire.ConsumeBytes(message)
		case protowire.VarintType:
			number, n = protowire.ConsumeVarint(message)
		case protowire.Fixed64Type:
			number, n = protowire.ConsumeFixed64(message)
		case protowire.Fixed32Type:
			var short uint32
			short, n = protowire.ConsumeFixed32(message)
			number = uint64(short)
		default:
			n = protowire.ConsumeFieldValue(field, kind, message)
		}
		if n < 0 {
			return errDamaged
		}
		message = message[n:]
		if err := each(field, content, number); err != nil {
			return err
		}
	}
	return nil
}

// decode reads what encode wrote, and what others wrote as far as it is scalars and pictures.
func decode(message []byte) (e Event, version string, err error) {
	err = fields(message, func(field protowire.Number, content []byte, number uint64) error {
		switch field {
		case eventStep:
			e.Step = int64(number)
		case eventFileVersion:
			version = string(content)
		case eventSummary:
			return fields(content, func(field protowire.Number, content []byte, _ uint64) error {
				if field != summaryValue {
					return nil
				}
				return e.add(content)
			})
		}
		return nil
	})
	return e, version, err
}

// add takes in one value of a summary.
func (e *Event) add(value []byte) error {
	var tag string
	var scalar *float64
	var picture *Picture
	err := fields(value, func(field protowire.Number, content []byte, number uint64) error {
		switch field {
		case valueTag:
			tag = string(content)
		case valueSimple:
			v := float64(math.Float32frombits(uint32(number)))
			scalar = &v
		case valueImage:
			picture = &Picture{}
			return fields(content, func(field protowire.Number, content []byte, number uint64) error {
				switch field {
				case imageHeight:
					picture.Height = int(number)
				case imageWidth:
					picture.Width = int(number)
				case imageEncoded:
					picture.PNG = content
				}
				return nil
			})
		}
		return nil
	})
	switch {
	case err != nil:
		return err
	case scalar != nil:
		e.Scalars = append(e.Scalars, Scalar{tag, *scalar})
	case picture != nil:
		picture.Tag = tag
		e.Pictures = append(e.Pictures, *picture)
	}
	return nil
}

// checkVersion refuses a file that begins with another event than the one that all writers begin with.
func checkVersion(said string) error {
	if said != fileVersion {
		return fmt.Errorf("this is no event file of version %s", fileVersion)
	}
	return nil
}
