package dataset

import (
	"encoding/binary"
	"image"
	"io"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/regions"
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

// annotate decodes a file, with the slices that its masks choose if they do, and gives its images their annotations. A
// file whose annotation is wrong cannot be used.
func (s Source) annotate(r *annotation.Reader, file string, decode func(only []int) []decoded) []decoded {
	if r == nil {
		return decode(nil)
	}
	marks, err := r.Read(file)
	images := decode(marks.Slices)
	if images[0].err != nil || max(images[0].H, images[0].W) > maxSide { // the builder refuses the latter
		return images
	}
	if err != nil {
		return []decoded{{err: err}}
	}
	g := images[0].Entry.Grid
	packed, err := r.Annotate(marks, g, len(images), images[0].Flags&flagUnrotated != 0 && !s.Transform.Upright, s.Transform.frame)
	if err != nil {
		return []decoded{{err: err}}
	}
	for i := range images {
		images[i].annotation = packed[i]
		images[i].chosen = marks.Slices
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

// sharedAnnotation refuses a file or record that images of two units take, or one that is not read too.
func (o *Opened) sharedAnnotation(units *Units) error {
	s := o.source
	if s == nil || s.Annotations == nil {
		return nil
	}
	r, err := annotation.Open(*s.Annotations, s.Layout, s.Folder)
	if err != nil {
		return err
	}
	defer r.Close()
	dir, err := layout.Open(s.Layout, s.Folder)
	if err != nil {
		return err
	}
	defer dir.Close()
	unitOf, images := map[string]int{}, layout.Paths(dir.ImagesAmong(dir.ReadableFiles()))
	for i, unit := range units.ofImages() {
		unitOf[o.Path(i)], images = unit, append(images, o.Path(i)) // a manifest may name any file
	}
	for _, file := range images { // all sequences of a case take its annotation
		if unit, read := unitOf[s.leadOf(file)]; read {
			unitOf[file] = unit
		}
	}
	slices.Sort(images)
	return r.CheckSharing(slices.Compact(images), unitOf)
}
