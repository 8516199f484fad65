package dataset

import (
	"fmt"
	"io"

	"github.com/dploda/dploda/internal/data/codec"
)

// A Study is the images for which a direct classifier gives one answer, such as the slices of a volume. They have the
// same labels.
type Study struct {
	Images []uint32      // in ascending order
	Planes []codec.Plane // of each image
}

// A View says what an image shows.
type View struct {
	// Study is equal for the images of one study. Whether two images agree in it follows from their own files alone.
	Study int32
	Plane codec.Plane
}

// ViewsOf returns the function that gives each image's View; nil if each image is a study of its own.
func ViewsOf(d Dataset) func(image int) View {
	switch d := d.(type) {
	case *Opened:
		if d.views != nil {
			return func(image int) View { return d.views[image] }
		}
	case interface{ Views() func(int) View }:
		return d.Views()
	}
	return nil
}

// StudiesOf divides some images into studies, in the order of their first images. Code that reads private images must
// give it those of one unit at a time, so that no unit affects another's studies.
func StudiesOf(d Dataset, images []uint32) []Study {
	var studies []Study
	viewOf := ViewsOf(d)
	if viewOf == nil {
		axial := []codec.Plane{codec.Axial}
		for i := range images {
			studies = append(studies, Study{images[i : i+1 : i+1], axial})
		}
		return studies
	}
	places := map[string]int{}
	for _, image := range images {
		view := viewOf(int(image))
		key := fmt.Sprint(view.Study, labelsOf(d, int(image)))
		place, seen := places[key]
		if !seen {
			place = len(studies)
			places[key] = place
			studies = append(studies, Study{})
		}
		study := &studies[place]
		study.Images = append(study.Images, image)
		study.Planes = append(study.Planes, view.Plane)
	}
	return studies
}

// AllStudies is StudiesOf for all images, which must not be those of a private phase.
func AllStudies(d Dataset) []Study { return StudiesOf(d, EachImage(d.Len()).images) }

// FirstImages returns a data set that has the first image of each study, and so its class.
func FirstImages(d Dataset, studies []Study) Dataset { return firstImages{d, studies} }

type firstImages struct {
	Dataset
	studies []Study
}

func (f firstImages) Len() int            { return len(f.studies) }
func (f firstImages) Image(i int) []uint8 { return f.Dataset.Image(int(f.studies[i].Images[0])) }
func (f firstImages) Label(i int) int     { return f.Dataset.Label(int(f.studies[i].Images[0])) }

// hashStudies writes how a unit's images form studies. It writes nothing where each image is its own.
func hashStudies(to io.Writer, d Dataset, images []uint32) {
	viewOf := ViewsOf(d)
	if viewOf == nil {
		return
	}
	numbers := map[int32]uint64{} // within the unit, since View.Study also counts the studies of others
	for _, image := range images {
		view := viewOf(int(image))
		if _, seen := numbers[view.Study]; !seen {
			numbers[view.Study] = uint64(len(numbers))
		}
		to.Write(words("view", numbers[view.Study], uint64(view.Plane)))
	}
}
