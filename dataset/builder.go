package dataset

import (
	"fmt"
	"io"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/spool"
)

// maxSide bounds an image after its transform: photographs that nobody scaled
// down would fill the memory before a network refuses them.
const maxSide = 512

// builder joins pictures of one shape to a data set.
type builder struct {
	transform Transform
	first     codec.Image // without pixels
	firstName string
	pixels    spool.Buffer
	labels    []uint16
	// cached is the cache's file, where images are left in it. offsets then say where each lies: in
	// that file or, as their complement, in pixels.
	cached  io.ReaderAt
	offsets []int64
}

// add transforms a picture and takes it.
func (b *builder) add(p codec.Image, label int) error {
	p, err := b.transform.apply(p)
	if err != nil {
		return err
	}
	return b.take("", decoded{Image: p}, label)
}

// take refuses a picture of another shape than the first one's.
func (b *builder) take(name string, p decoded, label int) error {
	f := b.first
	switch {
	case len(b.labels) == 0:
		if p.H > maxSide || p.W > maxSide {
			return fmt.Errorf("%shas %d x %d pixels, and at most %d x %d are trained on: scale the images with data.transform.resize: [HEIGHT, WIDTH]", subject(name), p.W, p.H, maxSide, maxSide)
		}
		b.first, b.firstName = codec.Image{C: p.C, H: p.H, W: p.W}, name
	case p.H != f.H || p.W != f.W:
		return fmt.Errorf("the images have several sizes, such as %d x %d (%s) and %d x %d (%s): bring them to one with data.transform: resize, crop or pad", f.W, f.H, b.firstName, p.W, p.H, name)
	case p.C != f.C:
		grey, rgb := b.firstName, name
		if p.C == 1 {
			grey, rgb = name, b.firstName
		}
		return fmt.Errorf("some images are grey (%s) and some RGB (%s): say what they shall be with data.transform.channels: grey or rgb", grey, rgb)
	}
	switch {
	case b.cached == nil:
		b.pixels.Write(p.Pix)
	case p.offset > 0:
		b.offsets = append(b.offsets, p.offset)
	default:
		b.offsets = append(b.offsets, ^int64(b.pixels.Len()))
		b.pixels.Write(p.Pix)
	}
	b.labels = append(b.labels, uint16(label))
	return nil
}

// subject begins a sentence on an image, unless whoever reports the error does.
func subject(name string) string {
	if name == "" {
		return ""
	}
	return name + " "
}

func (b *builder) imageSize() int { return b.first.C * b.first.H * b.first.W }

func (b *builder) image(i int) []uint8 {
	size := b.imageSize()
	switch {
	case b.cached == nil:
		return b.pixels.Slice(i*size, size)
	case b.offsets[i] < 0:
		return b.pixels.Slice(int(^b.offsets[i]), size)
	}
	pix := make([]uint8, size)
	spool.MustRead(b.cached, pix, b.offsets[i])
	return pix
}

func (b *builder) memory(classes []string) (*Memory, error) {
	f := b.first
	if b.cached == nil {
		return fromSpool(f.C, f.H, f.W, classes, &b.pixels, b.labels)
	}
	b.pixels.Flush()
	m := &Memory{c: f.C, h: f.H, w: f.W, classes: classes, labels: b.labels, read: b.image}
	return m.checked(len(b.offsets) * b.imageSize())
}
