package classify

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
)

// An imageSet is a recipient's images, divided into what gets one answer.
type imageSet struct {
	*dataset.Unlabelled
	place      string
	answersFor string
	studies    []study
}

// A study gets one answer, unless it is blank. It may be a single image.
type study struct {
	dataset.Study
	name  string
	files []string // that were read
	blank bool     // the window has left nothing to see of any of its images
}

// read reads images as the run read its own, and remarks on those that get no answer.
func (j *job) read(place string) (*imageSet, error) {
	reading := j.Reading
	if dataset.IsArrayFile(place) && j.AnswerFor == "" && reading.AnswerFor != "" {
		reading.AnswerFor = dataset.ForVolume // the items of an array have neither tags nor folders
	}
	source := inputs.Source(reading.Data(), place)
	source.LeaveOut = j.LeaveOut
	images, err := source.OpenUnlabelled(dataset.Foreign{Shape: j.Image, LowestIsWhite: reading.Transform.Photometric == config.Monochrome1})
	if err != nil {
		return nil, forRecipient(place, err)
	}
	if c, h, w := images.Shape(); [3]int{c, h, w} != j.Image {
		return nil, fmt.Errorf("%s is damaged: its settings do not give images of the shape %v", j.result.File, j.Image)
	}
	set := &imageSet{Unlabelled: images, place: place, answersFor: answersFor(reading)}
	for _, s := range dataset.AllStudies(images.Opened) {
		set.studies = append(set.studies, set.describe(s))
	}
	if err := j.checkAxes(set); err != nil {
		return nil, err
	}
	set.numberNamesakes()
	j.remarkOnFiles(set)
	return set, j.checkBlanks(set)
}

func (set *imageSet) describe(s dataset.Study) study {
	described := study{Study: s, name: set.StudyName(int(s.Images[0])), blank: true}
	if described.name == "." {
		folder, err := filepath.Abs(set.place)
		if err == nil {
			described.name = filepath.Base(folder)
		}
	}
	for _, image := range s.Images {
		described.files = append(described.files, set.Path(int(image)))
		described.blank = described.blank && set.Blanked(int(image))
	}
	described.files = slices.Compact(described.files)
	return described
}

// hash tells a study by its pixels, whatever its files are called.
func (set *imageSet) hash(s study) string {
	const length = 12
	sum := sha256.New()
	for _, image := range s.Images {
		sum.Write(set.Image(int(image)))
	}
	return hex.EncodeToString(sum.Sum(nil)[:length])
}

// numberNamesakes tells apart the answers that have one name, as the slices of a volume do where each gets its own.
func (set *imageSet) numberNamesakes() {
	namesakes := map[string][]*study{}
	for i := range set.studies {
		s := &set.studies[i]
		namesakes[s.name] = append(namesakes[s.name], s)
	}
	for name, studies := range namesakes {
		if len(studies) == 1 {
			continue
		}
		for i, s := range studies {
			s.name = fmt.Sprintf("%s#%d", name, i+1)
		}
	}
}

// checkAxes refuses volumes that seem to have their depth last, as nibabel gives them. It only names them where the run's
// own may have had such a shape.
func (j *job) checkAxes(set *imageSet) error {
	if set.DepthLast == nil {
		return nil
	}
	text := fmt.Sprintf("volumes of the shape %v seem to have their depth last, and are read as [depth, height, width]: "+
		"transpose them or, better, give their NIfTI files, which are also turned as the run's were", set.DepthLast)
	if j.ByPlane || 2*j.Image[2] <= j.Image[1] {
		j.remark(text)
		return nil
	}
	return errors.New(text)
}

// checkBlanks names the studies that the window blanks. If they are most, it suits the others no better, and all are refused.
func (j *job) checkBlanks(set *imageSet) error {
	var blank []string
	for _, s := range set.studies {
		if s.blank {
			blank = append(blank, s.name)
		}
	}
	if len(blank) == 0 {
		return nil
	}
	window := j.Reading.Transform.Window
	found := fmt.Sprintf("the window %s leaves nothing to see of %s, such as %s", window, terminal.Count(len(blank), set.answersFor), blank[0])
	if 2*len(blank) > len(set.studies) && !j.LeaveOut {
		return errors.New(found + ": " + otherWindow(window))
	}
	j.remark("no answer: " + found + "; " + otherWindow(window))
	return nil
}

// eachInput calls visit with the index and the input of each study that is wanted.
func (j *job) eachInput(ctx context.Context, set *imageSet, wanted func(study int) bool, visit func(study int, input []float32)) error {
	var indices []int
	var studies []dataset.Study
	for i, s := range set.studies {
		if wanted(i) {
			indices = append(indices, i)
			studies = append(studies, s.Study)
		}
	}
	return j.EachInput(ctx, set, studies, func(input []float32) {
		visit(indices[0], input)
		indices = indices[1:]
	})
}
