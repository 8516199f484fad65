package dataset

import (
	"encoding/binary"
	"fmt"
	"image"
	"io"
	"math"
	"path"
	"slices"

	"github.com/dploda/dploda/dataset/internal/annotation"
	"github.com/dploda/dploda/internal/regions"
)

type (
	// Annotations say where masks or boxes lie and what their values mean, as data.annotations does.
	Annotations = annotation.Spec
	// AnnotationPlace is an entry of Annotations.Places.
	AnnotationPlace = annotation.Place
	// BoxColumns are Annotations.Columns.
	BoxColumns = annotation.Columns
)

// AnnotationsOf returns the function that gives each image's masks or boxes, at the images' size; nil if there are none.
// Goroutines may call it at once, and must not change what it returns.
func AnnotationsOf(d Dataset) func(image int) regions.Annotation {
	switch d := d.(type) {
	case *Opened:
		return d.Annotation
	case interface {
		Annotations() func(int) regions.Annotation
	}: // a view of one
		return d.Annotations()
	}
	return nil
}

// hashAnnotation writes nothing for a data set without annotations, whose fingerprints stay as they were.
func hashAnnotation(mac io.Writer, d Dataset, image int) {
	of := AnnotationsOf(d)
	if of == nil {
		return
	}
	a := of(image)
	b := words("annotation", uint64(len(a.Objects)))
	for _, o := range a.Objects {
		b = append(b, uint8(o.Kind))
		for _, v := range []float32{o.Top, o.Left, o.Bottom, o.Right} {
			b = binary.LittleEndian.AppendUint32(b, math.Float32bits(v))
		}
	}
	mac.Write(b)
	mac.Write(a.Mask)
}

// annotate gives a file's images their annotations. A file whose annotation is wrong cannot be used.
func (s Source) annotate(r *annotation.Reader, file string, images []decoded) []decoded {
	if r == nil || images[0].err != nil {
		return images
	}
	g := images[0].Entry.Grid
	if max(images[0].H, images[0].W) > maxSide { // the builder refuses it
		return images
	}
	marks, err := r.Read(file)
	if err != nil {
		return []decoded{{err: err}}
	}
	packed, err := r.Annotate(marks, g, len(images), images[0].Flags&flagUnrotated != 0 && !s.Transform.Upright, s.Transform.frame)
	if err != nil {
		return []decoded{{err: err}}
	}
	for i := range images {
		images[i].annotation = packed[i]
	}
	return images
}

// frame is where apply moves the pixels of an image that it need not turn.
func (t Transform) frame(height, width int) annotation.Frame {
	f := annotation.Frame{From: t.WithinMargins(height, width)}
	f.H, f.W = f.From.Dy(), f.From.Dx()
	centred := func(h, w int, in image.Rectangle) image.Rectangle {
		return image.Rect(0, 0, w, h).Add(in.Min).Add(image.Pt((in.Dx()-w)/2, (in.Dy()-h)/2))
	}
	f.To = image.Rect(0, 0, f.W, f.H)
	if h, w := t.Resize[0], t.Resize[1]; h > 0 && (h != f.H || w != f.W) {
		keptH, keptW := t.Kept(f.H, f.W)
		scaledH, scaledW := t.Scaled(keptH, keptW)
		f.From, f.To, f.H, f.W = centred(keptH, keptW, f.From), centred(scaledH, scaledW, image.Rect(0, 0, w, h)), h, w
	}
	f.Shown = f.To
	for _, size := range [][2]int{t.Crop, t.Pad} {
		if h, w := size[0], size[1]; h > 0 {
			shift := image.Pt((w-f.W)/2, (h-f.H)/2)
			f.To, f.Shown, f.H, f.W = f.To.Add(shift), f.Shown.Add(shift).Intersect(image.Rect(0, 0, w, h)), h, w
		}
	}
	return f
}

// sharedAnnotation refuses a file or row that images of two units take, or a held-out image too: it
// would count for both, and be protected for one.
func (o *Opened) sharedAnnotation(units *Units) error {
	s := o.source
	if s == nil || s.Annotations == nil {
		return nil
	}
	r, err := annotation.Open(*s.Annotations, s.layout(), s.Folder)
	if err != nil {
		return err
	}
	defer r.Close()
	type taker struct {
		file string
		unit int
	}
	takers := make([]taker, 0, o.Len())
	for i, unit := range units.ofImages() {
		takers = append(takers, taker{o.Path(i), unit})
	}
	if l, err := s.list(Test); err == nil {
		for _, f := range l.Images {
			if o.split == Train && f.Unusable == "" {
				takers = append(takers, taker{path.Join(l.Root, f.Path), -1})
			}
		}
		l.Close()
	}
	first := map[string]taker{}
	for _, t := range slices.Compact(takers) {
		l, _ := r.Locate(t.file) // without one, nothing is shared
		key := l.Key()
		if other, taken := first[key]; taken && other.unit != t.unit {
			return fmt.Errorf("%s and %s take the same annotation, %s, and are not of one unit: give each its own, by a name or path that tells them apart, or make them one unit", other.file, t.file, key)
		} else if key != "" {
			first[key] = t
		}
	}
	return nil
}
