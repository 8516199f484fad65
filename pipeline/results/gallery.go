package results

import (
	"html/template"

	"github.com/dploda/dploda/internal/format/images"
)

// Gallery is the first images of each class, for a page. Each is an element of its own, so that
// the rows fit any screen.
type Gallery struct {
	Small   bool // see images.Image.Small
	Classes []GalleryClass
}

// GalleryClass is one class's part.
type GalleryClass struct {
	Name   string
	Images []template.URL
}

// galleryBytes bounds a gallery, so that its page can be mailed.
const galleryBytes = 6 << 20

// NewGallery takes perClass images of each class, or as many as fit into a page, and one at least.
func NewGallery(set images.Set, perClass int) *Gallery {
	g, members := new(Gallery), make([][]int, len(set.Classes()))
	for _, name := range set.Classes() {
		g.Classes = append(g.Classes, GalleryClass{Name: name})
	}
	for i := range set.Len() {
		if k := set.Label(i); len(members[k]) < perClass {
			members[k] = append(members[k], i)
		}
	}
	for turn, size := 0, 0; turn < perClass && size < galleryBytes; turn++ {
		for k, own := range members {
			if turn < len(own) {
				image := images.At(set, own[turn])
				address := image.DataURL()
				g.Classes[k].Images = append(g.Classes[k].Images, template.URL(address))
				g.Small, size = image.Small(), size+len(address)
			}
		}
	}
	return g
}
