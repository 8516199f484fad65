package codec

import (
	"errors"
	"fmt"
	"image/color"
	"slices"
	"strconv"
	"strings"
)

const dicomName = "a DICOM file"

// unpackDICOM is the remedy for a compression that is not read.
const unpackDICOM = "unpack it first, for example with gdcmconv --raw"

func decodeDICOM(content []byte, m *lease) (Image, error) {
	f, err := readDICOM(content, m)
	if err != nil {
		return Image{}, err
	}
	return f.decode(m)
}

func (f *dicomFile) decode(m *lease) (Image, error) {
	if err := f.check(); err != nil {
		return Image{}, err
	}
	p, err := f.image(m)
	if err != nil {
		return Image{}, err
	}
	if p.Levels == nil && f.photometric() == "MONOCHROME1" {
		for i := range p.Pix {
			p.Pix[i] ^= 0xff
		}
	}
	if l := p.Levels; f.rare {
		p.Uncorrected = undecodable
	} else if l != nil && p.Uncorrected == nil && (l.Padding != nil || l.Function == Sigmoid) {
		then, levels := p, *l // with neither
		if then.Levels, levels.Padding = &levels, nil; l.Function == Sigmoid {
			levels.Window = nil
		}
		p.Uncorrected = func() (Image, error) { return then, nil }
	}
	return p, nil
}

func (f *dicomFile) photometric() string { return dicomText(f.facts[dicomPhotometric]) }

func (f *dicomFile) is(syntaxes ...string) bool { return slices.Contains(syntaxes, f.syntax) }

func (f *dicomFile) isNative() bool {
	return f.is(dicomImplicit, dicomExplicit, dicomDeflated, dicomBigEndian)
}

// check names what is not read, with the remedy.
func (f *dicomFile) check() error {
	channels, bits, colours := f.number(dicomSamples), f.number(dicomAllocated), f.photometric()
	frames, _ := strconv.Atoi(dicomText(f.facts[dicomFrames]))
	switch {
	case f.isSlide():
		return errSlide
	case f.has(dicomFloatPixels) || f.has(dicomDoublePixels):
		return errors.New("is a DICOM file of floating-point numbers: save it with 8 or 16 bits a channel")
	case len(f.pixels) == 0:
		return errors.New("is a DICOM file without pixels")
	case frames > 1:
		return needsSlices(fmt.Sprintf("holds %d frames", frames))
	case !f.isNative() && !f.is(dicomJPEG, dicomJPEG12, dicomRLE, dicomLossless, dicomLossless1, dicomLS, dicomLSNear, dicom2000, dicom2000Lossy):
		return fmt.Errorf("is a DICOM file compressed as %s, which is not read: %s", dicomCompression(f.syntax), unpackDICOM)
	case channels == 0 || bits == 0 || colours == "":
		return errors.New("is a DICOM file that does not say how its pixels are stored: export it again")
	case channels != 1 && channels != 3 || bits != 8 && bits != 16:
		return fmt.Errorf("is a DICOM file with %d channels of %d bits: save it with 1 or 3 channels of 8 or 16 bits", channels, bits)
	case bits == 8 && f.number(dicomSigned) != 0:
		return errors.New("has 8 bits with a sign a channel: save it without")
	case !f.knownColours(channels, bits):
		return fmt.Errorf("is a DICOM file with the photometric interpretation %q in %d channels of %d bits: save it as RGB", colours, channels, bits)
	case bits == 16 && f.has(dicomSharedFacts):
		return needsSlices("is an enhanced DICOM image")
	case bits == 16 && f.has(dicomValueTable):
		return errors.New("is a DICOM file that maps its values by a table: save it with a rescale slope and intercept")
	case bits == 16 && (f.number(dicomStored) < 1 || f.number(dicomStored) > f.number(dicomHighBit)+1 || f.number(dicomHighBit) > 15):
		return errors.New("is a DICOM file that contradicts itself about its bits")
	}
	return checkSize(f.number(dicomColumns), f.number(dicomRows))
}

// knownColours says whether the photometric interpretation is read (PS3.3, section C.7.6.3.1.2).
func (f *dicomFile) knownColours(channels, bits int) bool {
	switch f.photometric() {
	case "MONOCHROME1", "MONOCHROME2", "PALETTE COLOR":
		return channels == 1
	case "RGB":
		return channels == 3
	case "YBR_FULL":
		return channels == 3 && bits == 8
	case "YBR_FULL_422":
		return channels == 3 && bits == 8 && (f.is(dicomJPEG, dicomJPEG12) || f.isNative() && f.number(dicomColumns)%2 == 0)
	case "YBR_RCT", "YBR_ICT": // which the codestream's decoder undoes
		return channels == 3 && f.is(dicom2000, dicom2000Lossy)
	}
	return false
}

// dicomCompression is the name of a transfer syntax that is not read.
func dicomCompression(syntax string) string {
	for _, known := range []struct{ begins, name string }{
		{"5", "a retired JPEG process"}, {"6", "a retired JPEG process"}, {"92", "JPEG 2000, part 2"}, {"93", "JPEG 2000, part 2"},
		{"10", "a video"}, {"11", "JPEG XL"}, {"20", "high-throughput JPEG 2000"},
	} {
		if strings.HasPrefix(syntax, "1.2.840.10008.1.2.4."+known.begins) {
			return known.name
		}
	}
	return strconv.Quote(syntax)
}

func (f *dicomFile) image(m *lease) (Image, error) {
	if f.is(dicomJPEG, dicomJPEG12) && layoutOfJPEG(f.pixels).bits != 12 {
		s, content := factsOfJPEG(f.pixels), f.pixels
		if f.photometric() == "RGB" && !s.jfif && (!s.adobe || s.shortAdobe) && len(content) > 2 {
			content = withAdobe(content, 0)
		}
		p, err := decodeJPEG(content, m)
		if err != nil {
			return p, err
		}
		if s.shortAdobe && len(content) > len(f.pixels) { // uncorrected, its RGB passes for YCbCr
			p.Uncorrected = func() (Image, error) { return decodeJPEG(f.pixels, m) }
		}
		return f.throughPalette(p)
	}
	p := Image{C: f.number(dicomSamples), H: f.number(dicomRows), W: f.number(dicomColumns)}
	if f.number(dicomAllocated) == 16 {
		p.Levels = f.levels()
	}
	var err error
	if p.Pix, err = f.samples(p, m); err != nil {
		return p, err
	}
	if f.photometric() == "YBR_FULL" || f.photometric() == "YBR_FULL_422" {
		n := p.H * p.W
		for i := range n {
			p.Pix[i], p.Pix[n+i], p.Pix[2*n+i] = color.YCbCrToRGB(p.Pix[i], p.Pix[n+i], p.Pix[2*n+i])
		}
	}
	return f.throughPalette(p)
}

func (f *dicomFile) levels() *Levels {
	l := &Levels{Signed: f.number(dicomSigned) != 0, Slope: 1, Inverted: f.photometric() == "MONOCHROME1", Photometric: true}
	if slope, ok := f.decimal(dicomSlope); ok {
		l.Slope = slope
	}
	l.Intercept, l.Hounsfield = f.decimal(dicomIntercept)
	l.Hounsfield = l.Hounsfield && dicomText(f.facts[dicomModality]) == "CT"
	l.Window, l.Function = f.window()
	if len(f.facts[dicomPadding]) == 2 && f.number(dicomSamples) == 1 { // PS3.3, section C.7.5.1.1.2
		value := l.Sample(uint16(f.number(dicomPadding)))
		limit := value
		if len(f.facts[dicomPaddingLimit]) == 2 {
			limit = l.Sample(uint16(f.number(dicomPaddingLimit)))
		}
		l.Padding = &[2]int{min(value, limit), max(value, limit)}
	}
	return l
}

// window is the first that the file names (PS3.3, section C.11.2.1.2).
func (f *dicomFile) window() (*[2]float64, WindowFunction) {
	centre, ok := f.decimal(dicomCentre)
	width, also := f.decimal(dicomWidth)
	if !ok || !also || width <= 0 {
		if f.has(dicomWindowTable) {
			return nil, Table
		}
		return nil, Linear
	}
	half := float64(width / 2) // rounded, so that no processor fuses it
	switch dicomText(f.facts[dicomFunction]) {
	case "", "LINEAR":
		low := centre - 0.5 - float64((width-1)/2)
		return &[2]float64{low, low + width - 1}, Linear
	case "LINEAR_EXACT":
		return &[2]float64{centre - half, centre + half}, Linear
	case "SIGMOID":
		return &[2]float64{centre - half, centre + half}, Sigmoid
	}
	return nil, Table
}

// throughPalette makes RGB of an image of indices (PS3.3, section C.7.6.3.1.5), and leaves others
// as they are.
func (f *dicomFile) throughPalette(p Image) (Image, error) {
	if f.photometric() != "PALETTE COLOR" {
		return p, nil
	}
	f.rare = true
	n := p.H * p.W
	out := Image{C: 3, H: p.H, W: p.W, Pix: make([]uint8, 0, 3*n)}
	for c := range uint32(3) {
		table, first := f.palette(c)
		if table == nil || p.C != 1 {
			return Image{}, errors.New("is a DICOM file whose palette is segmented or incomplete, which is not read: save it as RGB")
		}
		for i := range n {
			index := int(p.Pix[i]) - int(first)
			if l := p.Levels; l != nil {
				index = l.Sample(uint16(p.Pix[2*i])<<8|uint16(p.Pix[2*i+1])) - l.Sample(first)
			}
			out.Pix = append(out.Pix, table[min(max(index, 0), len(table)-1)])
		}
	}
	return out, nil
}

// palette is the bytes of one colour, and the index that its first stands for.
func (f *dicomFile) palette(colour uint32) (table []uint8, first uint16) {
	descriptor, data := f.facts[dicomPalette+colour], f.facts[dicomPaletteData+colour]
	if len(descriptor) != 6 {
		return nil, 0
	}
	entries, first, bits := int(f.order.Uint16(descriptor)-1)+1, f.order.Uint16(descriptor[2:]), f.order.Uint16(descriptor[4:])
	for i := range entries {
		switch {
		case len(data) >= 2*entries && (bits == 8 || bits == 16):
			table = append(table, uint8(f.order.Uint16(data[2*i:])>>(bits-8)))
		case len(data) >= entries+entries%2 && bits == 8: // two in a word
			table = append(table, uint8(f.order.Uint16(data[i&^1:])>>(8*(i%2))))
		}
	}
	return table, first
}
