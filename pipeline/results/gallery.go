package results

import (
	"html/template"
	"slices"

	"github.com/dploda/dploda/internal/data/images"
)

// Gallery is the first images of each class, for a page. Each is an element of its own, so that
// the rows fit any screen.
type Gallery struct {
	Small   bool // see images.Image.Small
	Classes []GalleryClass
	Labels  []GalleryLabel // beside the class
	Kinds   []GalleryKind  // of region
}

// GalleryClass is one class's part.
type GalleryClass struct {
	Name   string
	Images []template.URL
	// Outlines lie over the Images, if they have regions.
	Outlines []template.HTML
}

// GalleryKind is an entry of the legend. Where there are several, each has its first images.
type GalleryKind struct {
	GalleryClass
	Colour string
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
	g.fill(set, members, perClass, func(k int) *GalleryClass { return &g.Classes[k] })
	if r := images.LayoutOf(set).Regions; r != nil {
		g.addKinds(set, r)
	}
	return g
}

func (g *Gallery) addKinds(set images.Set, r *images.Regions) {
	for k, name := range r.Kinds {
		g.Kinds = append(g.Kinds, GalleryKind{GalleryClass{Name: name}, images.KindColour(k)})
	}
	if len(r.Kinds) == 1 {
		return
	}
	members := make([][]int, len(r.Kinds))
	for i := 0; i < set.Len() && slices.ContainsFunc(members, func(own []int) bool { return len(own) < perValue }); i++ {
		for _, o := range r.Annotation(i).Objects {
			if own := members[o.Kind]; len(own) < perValue && !slices.Contains(own, i) {
				members[o.Kind] = append(own, i)
			}
		}
	}
	g.fill(set, members, perValue, func(k int) *GalleryClass { return &g.Kinds[k].GalleryClass })
}

// fill gives each row its members in turn, until the page is full.
func (g *Gallery) fill(set images.Set, members [][]int, most int, row func(k int) *GalleryClass) {
	regions := images.LayoutOf(set).Regions
	for turn, size := 0, 0; turn < most && size < galleryBytes; turn++ {
		for k, own := range members {
			if turn < len(own) {
				image := images.At(set, own[turn])
				address := image.DataURL()
				row(k).Images = append(row(k).Images, template.URL(address))
				g.Small, size = image.Small(), size+len(address)
				if regions != nil {
					outlines := regions.SVG(own[turn])
					row(k).Outlines, size = append(row(k).Outlines, template.HTML(outlines)), size+len(outlines)
				}
			}
		}
	}
}

// GalleryLabel has a row of images for each value of a label.
type GalleryLabel struct {
	Name   string
	Values []GalleryClass
}

// perValue images fill one row of the page.
const perValue = 6

// AddLabels takes the first images with each value of each attribute. m may be nil.
func (g *Gallery) AddLabels(set images.Set, m *images.Metadata) {
	if m == nil {
		return
	}
	var rows []*GalleryClass
	for _, a := range m.Schema {
		label := GalleryLabel{a.Name, make([]GalleryClass, len(a.Values))}
		if a.List != nil {
			a.Values = []string{"without", "with"}
		}
		for v, value := range a.Values {
			label.Values[v].Name, rows = value, append(rows, &label.Values[v])
		}
		g.Labels = append(g.Labels, label)
	}
	members := make([][]int, len(rows))
	for i := range set.Len() {
		first := 0
		for j, value := range m.Row(i) {
			if k := first + int(value); len(members[k]) < perValue {
				members[k] = append(members[k], i)
			}
			first += len(m.Schema[j].Values)
		}
	}
	g.fill(set, members, perValue, func(k int) *GalleryClass { return rows[k] })
}
