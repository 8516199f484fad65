package codec

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/problem"
)

// stackLayout is what ImageJ, OME, tifffile, MetaMorph, ScanImage, FluoView and PerkinElmer say of a file's planes.
type stackLayout struct {
	// planes follow each other from start, with size bytes each, under a single page; 0: each has its own page.
	planes, start, size int
	calibration         *Levels // ImageJ's, of unsigned 16 bits
}

// description is what one page says of the series that it begins.
type description struct {
	planes    int
	pageless  bool  // all but the first surely have no page
	ambiguous error // why the planes are no slices
}

var (
	imageJValue = regexp.MustCompile(`(?m)^(images|channels|cf|c0|c1)=(\S+)`)
	omeChannels = regexp.MustCompile(`<(?:\w+:)?Pixels\s[^>]*\bSizeC=["'](\d+)`)
	// ScanImage's list or count of the saved channels.
	savedChannels = regexp.MustCompile(`channelSave = \[\s*\d+[;, ]+\d|numberOfChannelsSave=[2-9]`)

	errUnnamedAxes = problem.Channels.New("is a TIFF stack whose axes have no names, and one of them may hold channels: save one channel with the axes ZYX, or convert it to RGB")
	errPageless    = errors.New("is a TIFF stack whose planes share pages in a way that is not read: save it with a page for each plane")
)

// layoutOfStack refuses a file whose planes would be mistaken for slices, or lost.
func layoutOfStack(content []byte, order binary.ByteOrder, first directory) (l stackLayout, err error) {
	if l.calibration, err = calibrationOf(content, order, first); err != nil {
		return l, err
	}
	room := 4 * len(content) // bounds the work on entries and texts, which pages may share
	if !severalPictures(content, order, first) {
		d := first.describe(content, order, &room)
		if l.start, l.size = first.plainPixels(content, order); d.planes > 1 && l.size > 0 && d.planes <= (len(content)-l.start)/l.size && first.number(order, tiffDepth) <= 1 {
			l.planes = d.planes
			return l, d.ambiguous
		}
		if d.pageless && d.planes > 1 {
			return l, errPageless
		}
		return l, nil // programs that split a stack copy its description
	}
	for page := first; len(page.entries) > 0 && room > 0; page = readDirectory(content, order, page.next) {
		switch d := page.describe(content, order, &room); {
		case d.ambiguous != nil:
			return l, d.ambiguous
		case d.pageless && d.planes > 1:
			return l, errPageless
		case page.next == 0:
			return l, nil
		}
	}
	return l, nil
}

// texts are the values of all entries with a tag.
func (d directory) texts(content []byte, order binary.ByteOrder, tag uint16, room *int) (all [][]byte) {
	for _, e := range d.entries {
		at, n := uint64(order.Uint32(e[8:])), uint64(order.Uint32(e[4:]))
		if *room -= len(e) / 4; order.Uint16(e) == tag && n > 4 && at+n <= uint64(len(content)) && *room > 0 {
			all, *room = append(all, bytes.TrimRight(content[at:at+n], "\x00 ")), *room-int(n)
		}
	}
	return all
}

func (d directory) describe(content []byte, order binary.ByteOrder, room *int) (s description) {
	samples := max(int(d.number(order, tiffSamples)), 1)
	for _, text := range append(d.texts(content, order, tiffDescription, room), d.texts(content, order, tiffSoftware, room)...) {
		channels := savedChannels.Match(text) || samples == 1 && bytes.HasPrefix(text, []byte("PerkinElmer-QPI"))
		for _, m := range omeChannels.FindAllSubmatch(text, -1) {
			n, _ := strconv.Atoi(string(m[1]))
			channels = channels || n > samples
		}
		if values := imageJValues(text); values != nil {
			s.planes, channels = int(min(values["images"], math.MaxInt32)), values["channels"] > 1
		} else if shaped, ok := parseShaped(text); ok {
			s = shaped.describe(int(d.number(order, tiffHeight)), int(d.number(order, tiffWidth)), samples)
		}
		if channels {
			s.ambiguous = errChannelPages
		}
	}
	if slices.ContainsFunc(d.texts(content, order, tiffFluoView, room), func(header []byte) bool { return fluoViewChannels(header, order) > samples }) {
		s.ambiguous = errChannelPages
	}
	if e := d.entry(order, tiffSTKPlanes); e != nil {
		s.planes, s.pageless = int(order.Uint32(e[4:])), true
	}
	if depth := d.number(order, tiffDepth); depth > 1 {
		s.planes, s.pageless = int(depth), true
	}
	return s
}

// fluoViewChannels reads a header's ten dimensions, each of which begins with its name and its size.
func fluoViewChannels(header []byte, order binary.ByteOrder) (channels int) {
	const first, stride, nameLen = 284, 100, 16
	for at := first; at < first+10*stride && at < len(header); at += stride {
		var dimension [nameLen + 4]byte // the header's trailing zeros may be cut off
		copy(dimension[:], header[at:])
		name, _, _ := strings.Cut(string(dimension[:nameLen]), "\x00")
		if strings.EqualFold(name, "Ch") || strings.EqualFold(name, "Wavelength") {
			channels = max(channels, int(int32(order.Uint32(dimension[nameLen:]))))
		}
	}
	return channels
}

// plainPixels is where a page's pixels lie, if they are uncompressed and in one piece; else size is 0.
func (d directory) plainPixels(content []byte, order binary.ByteOrder) (start, size int) {
	starts, sizes, bits := d.numbers(content, order, tiffStrips), d.numbers(content, order, tiffStripSizes), d.numbers(content, order, tiffBits)
	w, h := int(d.number(order, tiffWidth)), int(d.number(order, tiffHeight))
	if d.number(order, tiffCompression) > 1 || len(starts) == 0 || len(starts) != len(sizes) || len(bits) == 0 || len(bits) > 4 || bits[0] > 64 || checkSize(w, h) != nil {
		return 0, 0
	}
	for i := range starts[1:] {
		if starts[i]+sizes[i] != starts[i+1] {
			return 0, 0
		}
	}
	return starts[0], (w*len(bits)*bits[0] + 7) / 8 * h
}

// imageJValues are the numbers that matter in ImageJ's description; nil for any other text.
func imageJValues(text []byte) map[string]float64 {
	if !bytes.HasPrefix(text, []byte("ImageJ=")) && !bytes.HasPrefix(text, []byte("SCIFIO=")) {
		return nil
	}
	values := map[string]float64{}
	for _, m := range imageJValue.FindAllSubmatch(text, -1) {
		if v, err := strconv.ParseFloat(string(m[2]), 64); err == nil && isFinite(v) {
			values[string(m[1])] = v
		}
	}
	return values
}

// calibrationOf is ImageJ's straight line from samples to values, by which it stores signed ones too.
func calibrationOf(content []byte, order binary.ByteOrder, d directory) (*Levels, error) {
	room := len(content)
	for _, text := range d.texts(content, order, tiffDescription, &room) {
		values := imageJValues(text)
		function, ok := values["cf"]
		if !ok || d.number(order, tiffBits) != 16 { // bytes are shown as they are
			continue
		}
		l := &Levels{Slope: values["c1"], Intercept: values["c0"]}
		if function != 0 || l.Slope == 0 {
			return nil, errors.New("has a calibration of ImageJ that is no straight line: remove it (Analyze > Calibrate, function None)")
		}
		if d.number(order, tiffPhotometric) == 0 { // the library has inverted the samples
			l = &Levels{Slope: -l.Slope, Intercept: l.Value(math.MaxUint16), Inverted: true}
		}
		return l, nil
	}
	return nil, nil
}

// shaped is tifffile's description of an array.
type shaped struct {
	Shape     []int
	Axes      string
	Truncated bool
}

func parseShaped(text []byte) (s shaped, ok bool) {
	if list, old := bytes.CutPrefix(text, []byte("shape=(")); old {
		text = []byte(`{"shape": [` + strings.TrimRight(string(list), ",)") + "]}")
	}
	ok = bytes.HasPrefix(text, []byte("{")) && json.Unmarshal(text, &s) == nil && len(s.Shape) >= 2
	return s, ok
}

func (s shaped) describe(height, width, samples int) (d description) {
	const narrow = 32 // no more channels than these are expected
	total, channels, unnamed := 1.0, 1.0, 0
	var lengths []int // above 1
	for i, n := range s.Shape {
		axis := byte('Q')
		if len(s.Axes) == len(s.Shape) {
			axis = s.Axes[i] &^ 0x20 // in capitals
		}
		if total *= float64(n); n <= 1 {
			continue
		}
		lengths = append(lengths, n)
		if strings.IndexByte("CSE", axis) >= 0 { // channel, sample, wavelength
			channels *= float64(n)
		} else if axis == 'Q' {
			unnamed++
		}
	}
	if planes := total / float64(height) / float64(width) / float64(samples); planes >= 1 && planes <= math.MaxInt32 {
		d.planes, d.pageless = int(math.Round(planes)), s.Truncated
	}
	leading := len(lengths) - min(height-1, 1) - min(width-1, 1) - min(samples-1, 1)
	switch {
	case channels > float64(samples):
		d.ambiguous = errChannelPages
	case unnamed > 0 && leading > 1:
		d.ambiguous = errUnnamedAxes
	case unnamed > 0 && samples == 1 && width > 1 && width <= narrow && 4*width <= min(height, d.planes): // the channels came last, and each row became a page
		d.ambiguous = errUnnamedAxes
	}
	return d
}
