package codec

import (
	"bytes"
	"io"
	"math"
	"strconv"
	"strings"
)

// Tags say whose a DICOM file is, and where it lies in its series. Texts are "" where it does not say.
type Tags struct {
	Patient, Study, Series, Instance string
	Accession                        string // AccessionNumber
	Modality, Description            string // of the series
	Frames                           int    // 0: it holds no image
	Number                           int    // InstanceNumber
	// Normal is the normal vector of the image's plane, and Depth the image's position along it; zero if unknown.
	Normal   [3]float64
	Depth    float64
	Kind     string // one of Kinds
	BurnedIn bool   // BurnedInAnnotation
}

// Plane is the one that the image's own is nearest to.
func (t Tags) Plane() Plane {
	nearest := Axial
	for _, p := range []Plane{Coronal, Sagittal} {
		if math.Abs(t.Normal[p.normal()]) > math.Abs(t.Normal[nearest.normal()]) {
			nearest = p
		}
	}
	return nearest
}

// tagsHead is as much of a file as usually holds its Tags.
const tagsHead = 16 << 10

// ReadTags reads no more of a file than it must. Those of other formats have none.
func ReadTags(file io.Reader) (Tags, error) {
	head, err := io.ReadAll(io.LimitReader(file, formatHead))
	if f := formatOf(head); f == nil || f.Name != dicomName {
		return Tags{}, err
	}
	more, err := io.ReadAll(io.LimitReader(file, tagsHead))
	if head = append(head, more...); err != nil {
		return Tags{}, err
	}
	m := lease{volume: true}
	defer m.release()
	f, err := readDICOMUpTo(dicomRows, head, &m)
	if err != nil || !f.has(dicomRows) {
		content, err := readFile(io.MultiReader(bytes.NewReader(head), file), &m)
		if err != nil {
			return Tags{}, err
		}
		if f, err = readDICOMUpTo(dicomRows, content, &m); err != nil {
			return Tags{}, err
		}
	}
	text := func(tag uint32) string { return strings.Trim(string(f.facts[tag]), " \x00") }
	t := Tags{Patient: text(dicomPatientID), Study: text(dicomStudyUID), Series: text(dicomSeriesUID), Instance: text(dicomInstanceUID)}
	t.Accession = text(dicomAccession)
	t.Modality = text(dicomModality)
	t.Description = text(dicomDescription)
	t.Kind, t.BurnedIn = f.kind(), f.burnedIn()
	if (t.Kind == Acquired || t.Kind == SecondaryCapture) && f.unusualLocalizer() {
		t.Kind = Localizer
	}
	t.Number, _ = strconv.Atoi(text(dicomNumber))
	if frames, _ := strconv.Atoi(dicomText(f.facts[dicomFrames])); f.has(dicomRows) {
		t.Frames = max(frames, 1)
	}
	if at, o := decimals(text(dicomPosition)), decimals(text(dicomOrientation)); len(at) == 3 && len(o) == 6 { // PS3.3, section C.7.6.2.1.1
		for i := range t.Normal { // each product is rounded, so that no processor fuses it
			j, k := (i+1)%3, (i+2)%3
			t.Normal[i] = float64(o[j]*o[3+k]) - float64(o[k]*o[3+j])
			t.Depth += float64(t.Normal[i] * at[i])
		}
	}
	return t, nil
}

// decimals are the numbers of a text with several values; nil if one is none.
func decimals(text string) (all []float64) {
	for value := range strings.SplitSeq(text, `\`) {
		x, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
		if err != nil || !(math.Abs(x) < 1e9) {
			return nil
		}
		all = append(all, x)
	}
	return all
}
