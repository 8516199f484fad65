package pretrained

import (
	"cmp"
	"fmt"
	"slices"
)

// For returns the base as it takes images of another shape (channels, height, width): another size,
// since the network is convolutional, or grey ones where it is for colour. The two share their
// weights. Without a shape it returns the base itself.
func (b *Base) For(image []int) (*Base, error) {
	own, multiple := b.Traits.Image, b.SideMultiple()
	switch {
	case len(image) == 0 || slices.Equal(image, own[:]):
		return b, nil
	case b.tiedToShape() && b.Text == nil:
		return nil, fmt.Errorf("base %s has an autoencoder, an encoder or public images, and so takes images of %dx%dx%d only", b.Source, own[0], own[1], own[2])
	case len(image) != 3 || !b.takesChannels(image[0]):
		return nil, fmt.Errorf("base %s is for images of %dx%dx%d, and cannot take the channels of %v", b.Source, own[0], own[1], own[2], image)
	case min(image[1], image[2]) < 1 || image[1]%multiple != 0 || image[2]%multiple != 0:
		return nil, fmt.Errorf("base %s takes sides that are multiples of %d, not %dx%d", b.Source, multiple, image[1], image[2])
	}
	network, err := b.Resized(image[1]/b.pixelsPerCell(), image[2]/b.pixelsPerCell())
	view := *b
	view.Base, view.Traits.Image = network, [3]int(image)
	return &view, err
}

// ForThumbnails is For with a network that works on smaller copies of the images, of this height and
// width. Without a size it is For.
func (b *Base) ForThumbnails(image, size []int) (*Base, error) {
	if len(size) == 0 {
		return b.For(image)
	}
	if len(image) != 3 || len(size) != 2 || size[0] > image[1] || size[1] > image[2] || !b.Resizable() {
		return nil, fmt.Errorf("base %s cannot draw images of %v from thumbnails of %v", b.Source, image, size)
	}
	small, err := b.For([]int{image[0], size[0], size[1]})
	if err != nil {
		return nil, err
	}
	view := *small
	view.thumbnails, view.Traits.Image = small, [3]int(image)
	return &view, nil
}

// Thumbnails returns the base for the images that its network works on. That is b, unless ForThumbnails made it.
func (b *Base) Thumbnails() *Base { return cmp.Or(b.thumbnails, b) }

// Resizable reports a base for images of any shape. One with a prototype channel is made for its own, and takes
// another size only where a config asks for it.
func (b *Base) Resizable() bool { return !b.tiedToShape() && !b.PrototypeChannel() }

func (b *Base) tiedToShape() bool { return b.Autoencoder != nil || b.Encoder != nil || b.Public != nil }

// SideMultiple divides every height and width that the network can take.
func (b *Base) SideMultiple() int { return b.pixelsPerCell() * b.Layout().SideMultiple }

// pixelsPerCell is the side of what one position of the network's grid covers, where For can change the size.
func (b *Base) pixelsPerCell() int {
	if b.Text != nil {
		return b.Traits.Unshuffle * b.Autoencoder.Config.Factor()
	}
	return b.Traits.Unshuffle
}

func (b *Base) takesChannels(n int) bool {
	if b.Autoencoder != nil {
		return n == 1 || n == b.Autoencoder.Config.ImageChannels
	}
	return n == 1 || n == b.Codec().Source().C
}
