package sampler

import (
	"slices"
)

// Class returns the class of image i.
func (g *Generator) Class(i int) int {
	if g.Turn != nil {
		return g.Turn[i%len(g.Turn)]
	}
	return i % len(g.Classes)
}

// Ordinal is the number of images of its class that precede image i.
func (g *Generator) Ordinal(i int) int {
	if g.Turn == nil {
		return i / len(g.Classes)
	}
	places := g.placesOf(g.Class(i))
	earlier, _ := slices.BinarySearch(places, i%len(g.Turn))
	return i/len(g.Turn)*len(places) + earlier
}

// placesOf returns the indices at which a class stands in Turn.
func (g *Generator) placesOf(class int) []int {
	g.indexTurn.Do(func() {
		g.places = map[int][]int{}
		for place, class := range g.Turn {
			g.places[class] = append(g.places[class], place)
		}
	})
	return g.places[class]
}

// index is the inverse of Class and Ordinal.
func (g *Generator) index(class, ordinal int) int {
	if g.Turn == nil {
		return ordinal*len(g.Classes) + class
	}
	places := g.placesOf(class)
	return ordinal/len(places)*len(g.Turn) + places[ordinal%len(places)]
}

// Supplier returns the link that makes image i, and how many of that class it has made before.
// It is nil where the network draws the image.
func (g *Generator) Supplier(i int) (_ Supplier, earlier int) {
	earlier = g.Ordinal(i)
	for _, link := range slices.Backward(g.Chain) {
		if s, ok := link.(Supplier); ok {
			quota := s.Quota(g.Class(i))
			if earlier < quota {
				return s, earlier
			}
			earlier -= quota
		}
	}
	return nil, 0
}

// Origin says where image i comes from.
func (g *Generator) Origin(i int) string {
	if s, _ := g.Supplier(i); s != nil {
		return s.Origin()
	}
	return OriginDrawn
}

// Count is how many of the first n images have an origin.
func (g *Generator) Count(origin string, n int) (count int) {
	for i := range n {
		if g.Origin(i) == origin {
			count++
		}
	}
	return count
}

// Origins returns the function Origin, or nil if the network draws all of the first n images.
func (g *Generator) Origins(n int) func(i int) string {
	if g.Count(OriginDrawn, n) == n {
		return nil
	}
	return g.Origin
}

// Credit says which of the first n images are public ones; nil if none is.
func (g *Generator) Credit(n int) *PublicImages {
	if c, ok := First[Crediter](g); ok {
		return c.Credit(g, n)
	}
	return nil
}

// Notes are what the links tell those who get the images.
func (g *Generator) Notes() (notes []string) {
	for _, link := range Links[Noter](g) {
		notes = append(notes, link.Note())
	}
	return notes
}

// OriginDrawn is the origin of an image that the network drew, as samples.npz and images/origins.csv say it.
const OriginDrawn = "drawn"
