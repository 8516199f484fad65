// Package dicomfile writes synthetic images as DICOM files of the class Secondary Capture.
package dicomfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/big"
	"math/bits"
	"slices"
	"strconv"

	"github.com/suyashkumar/dicom"
	"github.com/suyashkumar/dicom/pkg/tag"
	"github.com/suyashkumar/dicom/pkg/uid"

	"github.com/dploda/dploda/internal/data/images"
)

const (
	secondaryCapture = "1.2.840.10008.5.1.4.1.1.7"
	manufacturer     = "dploda"
)

// Image is a synthetic image, which is a patient, a study and a series of its own.
type Image struct {
	images.Words
	Levels images.Levels
	Run    string // the id of the run that made the model
	Index  int
	Class  string
}

// Encode returns the image's file. It holds no real date, and its UIDs follow from its content: the same image gives
// the same bytes, and another image other UIDs.
func Encode(m Image) ([]byte, error) {
	content := sha256.Sum256(fmt.Appendf(slices.Clone(m.Pix), "%s %d %q %v", m.Run, m.Index, m.Class, m.Levels))
	instance := newUID(content[:], "instance")
	patient := fmt.Sprintf("SYNTHETIC-%X", content[:8])

	var e elements
	e.add(tag.FileMetaInformationVersion, []byte{0, 1})
	e.text(tag.MediaStorageSOPClassUID, secondaryCapture)
	e.text(tag.MediaStorageSOPInstanceUID, instance)
	e.text(tag.TransferSyntaxUID, uid.ExplicitVRLittleEndian)
	e.text(tag.ImplementationClassUID, newUID(nil, manufacturer))
	e.text(tag.SpecificCharacterSet, "ISO_IR 192") // UTF-8
	e.text(tag.SOPClassUID, secondaryCapture)
	e.text(tag.SOPInstanceUID, instance)
	e.text(tag.StudyInstanceUID, newUID(content[:], "study"))
	e.text(tag.SeriesInstanceUID, newUID(content[:], "series"))
	e.text(tag.PatientName, "SYNTHETIC^IMAGE")
	e.text(tag.PatientID, patient)
	e.text(tag.Modality, "OT")
	e.text(tag.StudyID, strconv.Itoa(m.Index))
	e.text(tag.StudyDate, "19000101") // a DICOMDIR takes no study without both
	e.text(tag.StudyTime, "000000")
	e.text(tag.SeriesNumber, "1")
	e.text(tag.InstanceNumber, "1")
	e.text(tag.ImageComments, m.Class)
	for _, unknown := range []tag.Tag{ // which the standard requires, if only empty
		tag.AccessionNumber, tag.ReferringPhysicianName, tag.PatientBirthDate,
		tag.PatientSex, tag.PatientOrientation, tag.Laterality,
	} {
		e.text(unknown, "")
	}
	e.markSynthetic(m.Run)
	e.addPixels(m)
	if e.err != nil {
		return nil, e.err
	}
	slices.SortFunc(e.list, func(a, b *dicom.Element) int { return a.Tag.Compare(b.Tag) })
	var file bytes.Buffer
	err := dicom.Write(&file, dicom.Dataset{Elements: e.list})
	return file.Bytes(), err
}

// newUID returns a UID under 2.25, the root for UUIDs (PS3.5 B.2), of a UUID of version 8 that is made of a hash.
func newUID(content []byte, role string) string {
	id := sha256.Sum256(append([]byte(role), content...))
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return "2.25." + new(big.Int).SetBytes(id[:16]).String()
}

// elements collects a data set, and keeps the first error.
type elements struct {
	list []*dicom.Element
	err  error
}

func (e *elements) add(t tag.Tag, value any) *dicom.Element {
	element, err := dicom.NewElement(t, value)
	if err != nil {
		e.err = fmt.Errorf("DICOM element %v: %w", t, err)
		return new(dicom.Element)
	}
	e.list = append(e.list, element)
	return element
}

func (e *elements) text(t tag.Tag, values ...string) { e.add(t, values) }

func (e *elements) number(t tag.Tag, value int) { e.add(t, []int{value}) }

// decimal adds a decimal string, which has at most 16 characters.
func (e *elements) decimal(t tag.Tag, value float64) {
	e.text(t, strconv.FormatFloat(value, 'g', 10, 64))
}

// sequence adds a sequence of one item.
func (e *elements) sequence(t tag.Tag, item elements) {
	if item.err != nil {
		e.err = item.err
	}
	e.add(t, [][]*dicom.Element{item.list})
}

// markSynthetic adds the standard's marks, old and new, for data that no patient's scan has given.
func (e *elements) markSynthetic(run string) {
	e.text(tag.SyntheticData, "YES")
	e.text(tag.ImageType, "DERIVED", "SECONDARY")
	e.text(tag.ConversionType, "SYN")
	e.text(tag.Manufacturer, manufacturer)
	e.text(tag.DerivationDescription, "Synthetic image of dploda run "+run+". Not for diagnosis.")
	var purpose, equipment elements
	purpose.text(tag.CodeValue, "109100")
	purpose.text(tag.CodingSchemeDesignator, "DCM")
	purpose.text(tag.CodeMeaning, "Synthesizing Equipment")
	equipment.text(tag.Manufacturer, manufacturer)
	equipment.sequence(tag.PurposeOfReferenceCodeSequence, purpose)
	e.sequence(tag.ContributingEquipmentSequence, equipment)
}

// addPixels adds the image. One in colour has 8 bits unless it has original values, since few viewers show more.
// Colour has neither rescale nor window: viewers take the largest value of the stored bits for white.
func (e *elements) addPixels(m Image) {
	var data []byte
	allocated, stored, representation := 16, 16, "OW"
	if m.C == 3 {
		stored = bits.Len16(m.Levels.White)
	}
	if l := m.Levels; m.C == 3 && (l == images.FullRange || !l.Plain() || l.Black > l.White || stored <= 8) {
		allocated, stored, representation = 8, 8, "OB"
		for _, v := range m.Stored(images.Levels{White: 255, Slope: 1}) {
			data = append(data, uint8(v))
		}
		data = append(data, make([]byte, len(data)%2)...) // values have an even length
	} else {
		for _, v := range m.Stored(m.Levels) {
			data = binary.LittleEndian.AppendUint16(data, v)
		}
	}
	e.number(tag.SamplesPerPixel, m.C)
	e.number(tag.Rows, m.H)
	e.number(tag.Columns, m.W)
	e.number(tag.BitsAllocated, allocated)
	e.number(tag.BitsStored, stored)
	e.number(tag.HighBit, stored-1)
	e.number(tag.PixelRepresentation, 0)
	pixels := e.add(tag.PixelData, dicom.PixelDataInfo{IntentionallyUnprocessed: true, UnprocessedValueData: data})
	pixels.RawValueRepresentation = representation
	if m.C == 3 {
		e.text(tag.PhotometricInterpretation, "RGB")
		e.number(tag.PlanarConfiguration, 0)
		return
	}
	low, high, photometric := m.Levels.Original(m.Levels.Black), m.Levels.Original(m.Levels.White), "MONOCHROME2"
	if low > high {
		low, high, photometric = high, low, "MONOCHROME1"
	}
	e.text(tag.PhotometricInterpretation, photometric)
	e.decimal(tag.RescaleSlope, m.Levels.Slope)
	e.decimal(tag.RescaleIntercept, m.Levels.Intercept)
	e.text(tag.RescaleType, "US") // unspecified
	// PS3.3 C.11.2.1.2: the window goes from center − width/2 to center + width/2 − 1.
	e.decimal(tag.WindowCenter, (low+high+1)/2)
	e.decimal(tag.WindowWidth, high-low+1)
}
