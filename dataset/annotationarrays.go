package dataset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/format/arrays"
)

// eachMarks visits the annotation of each of the n images of a split.
func (s Source) eachMarks(split Split, n int, visit func(*annotation.Reader, annotation.Marks) error) error {
	r, err := annotation.NewReader(*s.Annotations, datadir.Dir{}, codec.Slices{})
	if err != nil {
		return err
	}
	return s.withArrays(split, func(in arrayFolder, pair arrayPair) error {
		open := func(name string, use func(*arrays.NPY) error) error {
			return in.array(name, func(a *npy, _ int64) error { return use(a.NPY) })
		}
		return r.ReadArrays(open, pair.images, n, func(m annotation.Marks) error { return visit(r, m) })
	})
}

func (l *labelled) grid() codec.Grid { return codec.Grid{H: int32(l.h), W: int32(l.w), Depth: 1} }

// annotateArrays gives the images of o, which are those of l, their annotations.
func (s Source) annotateArrays(o *Opened, l *labelled, split Split) error {
	var packed []annotation.Packed
	_, h, w := o.Shape()
	o.Annotation = func(image int) regions.Annotation { return packed[image].Unpack(h, w, s.Annotations.Boxes) }
	return s.eachMarks(split, o.Len(), func(r *annotation.Reader, m annotation.Marks) error {
		one, err := r.Annotate(m, l.grid(), 1, false, s.Transform.frame)
		if err != nil {
			return fmt.Errorf("does not fit image %d, which %w", len(packed), err)
		}
		packed = append(packed, one...)
		return nil
	})
}

// surveyArrayAnnotations looks for masks or boxes beside the images of KindNPZ.
func (f *Found) surveyArrayAnnotations(l *labelled, known Known) error {
	s, given := Source{Kind: f.Kind, Folder: f.Folder}, known.Annotations
	a := &FoundAnnotations{Spec: annotation.Spec{Format: annotation.Arrays}, Unscored: f.TestImages > 0}
	var categories []string
	for _, split := range []Split{Train, Test} {
		err := s.withArrays(split, func(in arrayFolder, pair arrayPair) error {
			at, boxes := regionArray(in, pair.images, given.Boxes || a.Boxes)
			switch place := (annotation.Place{Images: pair.images, At: at}); {
			case at == "" || pair.images == "":
			case split == Train:
				a.Places, a.Boxes = append(a.Places, place), boxes
				categories = in.texts("kind_names")
			case a.Places != nil && boxes == a.Boxes:
				a.Places, a.Unscored = slices.Compact(append(a.Places, place)), false
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if a.Places == nil || f.setAside(a, given) {
		return nil
	}
	census, names := &annotation.Census{}, make([]string, len(l.labels))
	for i := range names {
		names[i] = fmt.Sprintf("image %d", i)
	}
	units := f.unitsOf(names, known.Units, census)
	s.Annotations = &a.Spec
	err := s.eachMarks(Train, len(names), func(r *annotation.Reader, m annotation.Marks) error {
		one := r.Sight(m, nil, l.grid())
		one.Unit = units[len(census.Sightings)]
		census.Sightings = append(census.Sightings, one)
		return one.Err
	})
	a.ask(cmp.Or(err, a.complete(census, names, annotation.Numbered(&a.Spec, categories), given)))
	f.Annotations = a
	return nil
}

// regionArray is the array of masks that is called like one of images, or else that of boxes; "" without either.
func regionArray(in arrayFolder, images string, boxesOnly bool) (name string, boxes bool) {
	for _, file := range in.named("*.npy") {
		name = strings.TrimSuffix(file, ".npy")
		if n := readName(name); !boxesOnly && n.part == readName(images).part && slices.Contains([]string{"mask ", "masks ", "segmentations "}, n.rest) {
			return name, false
		}
	}
	for _, name := range []string{"boxes", "bboxes"} {
		if in.exists(name+".npy") && (readName(images).part == "" || !in.exists(annotation.BoxImages+".npy")) {
			return name, true
		}
	}
	return "", false
}

// texts returns the strings in an array, or nil if there is no such array.
func (p arrayFolder) texts(name string) (all []string) {
	_ = p.array(name, func(a *npy, _ int64) error {
		labels, names, err := a.classes()
		for i := 0; err == nil && names != nil && i < len(labels); i++ {
			all = append(all, names[labels[i]])
		}
		return err
	})
	return all
}
