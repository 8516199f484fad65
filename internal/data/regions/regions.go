// Package regions describes the masks and boxes that mark regions of an image, such as tumours or defects.
package regions

// Limits of a Schema and of an Annotation.
const (
	MaxKinds   = 16
	MaxObjects = 1000 // of an image
	MaxDrawn   = 12   // of these, the model reads and draws so many
)

// A Schema is public, as class names are. Its zero value is that of images without regions.
type Schema struct {
	Kinds []string `json:"kinds"`
	// Boxes says that regions are marked by boxes, which may overlap, and not by outlines.
	Boxes bool `json:"boxes,omitempty"`
}

// Empty reports that images have no regions.
func (s Schema) Empty() bool { return len(s.Kinds) == 0 }

// A Box is in fractions of an image's height and width, from the outer edges of its pixels.
type Box struct{ Top, Left, Bottom, Right float32 }

// Area is a fraction of the image's.
func (b Box) Area() float32 { return (b.Bottom - b.Top) * (b.Right - b.Left) }

// An Object is one region.
type Object struct {
	Kind int // an index of Schema.Kinds
	Box
}

// An Annotation is the regions of one image. Those of real images are as private as their pixels.
type Annotation struct {
	H, W    int
	Mask    []uint8  // [row][column]: 0, or 1 plus a kind
	Objects []Object // the largest first
}
