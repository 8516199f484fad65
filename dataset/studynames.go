package dataset

import (
	"path"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/layout"
)

// The values of Source.AnswerFor, beside patterns. A file that lacks the tag, or does not match the pattern,
// is answered for as with ForVolume.
const (
	ForVolume  = "volume"  // a file, or a DICOM series
	ForStudy   = "study"   // the DICOM files of one StudyInstanceUID
	ForPatient = "patient" // the DICOM files of one PatientID
	ForFolder  = "folder"  // the images that lie in one folder
)

// StudyName names the study of an image: by a path, an AccessionNumber, a UID, a PatientID, or what a pattern has matched.
func (o *Opened) StudyName(image int) string {
	if o.views == nil {
		return o.Path(image)
	}
	return o.studyNames[o.views[image].Study]
}

// A studyID tells a study from all others. It follows from one file alone.
type studyID struct {
	kind    string // which rule gave it
	patient string // since anonymisers may give strangers one UID
	name    string
}

// findStudies sets the views of a folder's images, given the planes that their files were cut in.
func (s Source) findStudies(o *Opened, planes []codec.Plane) error {
	if s.AnswerFor == "" && s.Layout.Slices.Plane != codec.AllPlanes {
		return nil
	}
	identify, err := studyRule(s.AnswerFor)
	if err != nil {
		return err
	}
	tags := make(map[string]codec.Tags, len(o.dicom))
	for _, f := range o.dicom {
		tags[f.file] = f.Tags
	}
	numbers := map[studyID]int32{}
	accessions := map[int32]string{}
	for image, name := range o.Names {
		own, isDICOM := tags[name]
		id := identify(taggedFile{path.Join(o.root, name), own})
		number, seen := numbers[id]
		if !seen || s.AnswerFor == "" {
			number = int32(len(o.studyNames))
			numbers[id] = number
			o.studyNames = append(o.studyNames, id.name)
		}
		if id.kind == ForStudy && own.Accession != "" {
			accessions[number] = own.Accession
		}
		view := View{number, planes[image]}
		if isDICOM {
			view.Plane = own.Plane()
		}
		o.views = append(o.views, view)
	}
	nameByAccession(o.studyNames, accessions)
	return nil
}

// nameByAccession gives studies the numbers by which hospitals know them, but for those that several share.
func nameByAccession(names []string, accessions map[int32]string) {
	studies := map[string]int{}
	for _, accession := range accessions {
		studies[accession]++
	}
	for number, accession := range accessions {
		if studies[accession] == 1 {
			names[number] = accession
		}
	}
}

// studyRule returns the function that finds a file's study.
func studyRule(answerFor string) (func(taggedFile) studyID, error) {
	var identify func(taggedFile) studyID
	switch answerFor {
	case "":
		return func(f taggedFile) studyID { return studyID{name: f.file} }, nil
	case ForVolume:
		return volumeID, nil
	case ForStudy:
		identify = func(f taggedFile) studyID { return studyID{ForStudy, f.Patient, f.Study} }
	case ForPatient:
		identify = func(f taggedFile) studyID { return studyID{kind: ForPatient, name: f.Patient} }
	case ForFolder:
		identify = func(f taggedFile) studyID { return studyID{kind: ForFolder, name: path.Dir(f.file)} }
	default:
		pattern, err := layout.ParseUnitPattern(answerFor)
		if err != nil {
			return nil, err
		}
		identify = func(f taggedFile) studyID { return studyID{kind: answerFor, name: pattern.Match(f.file)} }
	}
	return func(f taggedFile) studyID {
		if id := identify(f); id.name != "" {
			return id
		}
		return volumeID(f)
	}, nil
}

func volumeID(f taggedFile) studyID {
	if f.Series != "" && f.Frames == 1 {
		return studyID{"series", f.Patient, f.Series}
	}
	return studyID{name: f.file}
}
