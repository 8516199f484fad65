package results

import (
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/nn/draws"
)

// noiseOf are n colour images that cannot be compressed, of the classes in turn.
func noiseOf(t *testing.T, n, side int, classes []string) *dataset.Memory {
	s, pixels, labels := draws.New(draws.SeedKey(1, "noise")).Stream(0, 0, draws.Noise), make([]uint8, n*3*side*side), make([]uint16, n)
	for i := range pixels {
		pixels[i] = uint8(s.Intn(256))
	}
	for i := range labels {
		labels[i] = uint16(i % len(classes))
	}
	d, err := dataset.NewMemory(3, side, side, classes, pixels, labels)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestAGalleryOfManyClassesHasFewerOfEach(t *testing.T) {
	g, size := NewGallery(noiseOf(t, 600, 64, strings.Split("abcdefghijklmnopqrst", "")), 30), 0
	for _, c := range g.Classes {
		if len(c.Images) != len(g.Classes[0].Images) || len(c.Images) < 12 {
			t.Errorf("class %s has %d images", c.Name, len(c.Images))
		}
		for _, address := range c.Images {
			size += len(address)
		}
	}
	if size > galleryBytes*11/10 {
		t.Errorf("%d bytes", size)
	}
}

func TestLargeImagesAreShownAsJPEG(t *testing.T) {
	g := NewGallery(noiseOf(t, 1, 300, []string{"a", "empty"}), 36)
	if g.Small || !strings.HasPrefix(string(g.Classes[0].Images[0]), "data:image/jpeg") || g.Classes[1].Images != nil {
		t.Errorf("%.60v", g)
	}
}

func TestAGalleryShowsEachValueOfEachLabel(t *testing.T) {
	set, schema := noiseOf(t, 20, 4, []string{"all"}), attributes.Schema{{Name: "sex", Values: []string{"F", "M"}}, {Name: "age", Values: []string{"a", "b", "c"}}}
	g := NewGallery(set, 20)
	g.AddLabels(set, &images.Metadata{Table: attributes.Table{Schema: schema}, Row: func(i int) attributes.Row { return attributes.Row{int16(i % 2), int16(i / 18)} }})
	all, men, ages := g.Classes[0].Images, g.Labels[0].Values[1].Images, g.Labels[1].Values
	if len(men) != perValue || men[1] != all[3] || !slices.Equal(ages[1].Images, all[18:]) || ages[2].Images != nil {
		t.Errorf("the rows have other images: %v", g.Labels)
	}
}

func TestAGalleryOutlinesEachKindOfRegion(t *testing.T) {
	marks := &images.Regions{Schema: regions.Schema{Kinds: []string{"common", "late", "none"}, Boxes: true}, Annotation: func(i int) regions.Annotation {
		return regions.FromBoxes(4, 4, slices.Repeat([]regions.Object{{Kind: i / 18, Box: regions.Box{Bottom: 0.5, Right: 1}}}, 2))
	}}
	g := NewGallery(images.Annotated{Set: noiseOf(t, 20, 4, []string{"all"}), Regions: marks}, 20)
	if all := g.Classes[0]; len(g.Kinds[0].Images) != perValue || !slices.Equal(g.Kinds[1].Images, all.Images[18:]) || !slices.Equal(g.Kinds[1].Outlines, all.Outlines[18:]) {
		t.Errorf("the rows have other images: %v", g.Kinds)
	}
	page, err := (&Report{Gallery: g}).HTML(nil, nil)
	for _, want := range []string{`<path stroke="#ff60ff" d="M0 0H4V2H0Z"/>`, "background: #ff60ff", "none</bdi>: no image was drawn"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %s (%v)", want, err)
		}
	}
}
