package nearest

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/run/evaluate"
	"github.com/dploda/dploda/pipeline/results"
)

//go:embed page.html
var pageText string

var pageTemplate = template.Must(template.New("nearest").Funcs(template.FuncMap{"style": results.Style}).Parse(pageText))

// How much a page shows.
const (
	mostPairs     = 100
	shownClosest  = 24
	shownPerClass = 12
)

// picture is one image of a pair.
type picture struct {
	Address     template.URL
	Name, Class string
	Distance    float64
}

// pair is a synthetic image and its nearest real ones.
type pair struct {
	Synthetic, Training picture
	HeldOut             *picture
}

// HTML is the comparison as a page of its own.
func (c *Comparison) HTML(run string) ([]byte, error) {
	order := encoder.All(c.sets.Synthetic)
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(c.training[a].distance, c.training[b].distance) })
	var suspects, closest []pair
	shown := make([]int, len(c.sets.Synthetic.Classes())) // or the plainest class would fill the page
	for _, i := range order {
		suspected, k := c.training[i].suspected(), c.sets.Synthetic.Label(i)
		if suspected && len(suspects) < mostPairs {
			suspects = append(suspects, c.pair(i))
		} else if !suspected && len(closest) < mostPairs && shown[k] < max(2, shownClosest/len(shown)) {
			closest = append(closest, c.pair(i))
			shown[k]++
		}
	}
	var b bytes.Buffer
	err := pageTemplate.Execute(&b, map[string]any{
		"Run": run, "Comparison": c, "Suspects": suspects, "Closest": closest,
		"Real": results.NewGallery(c.sets.Training, shownPerClass), "Synthetic": results.NewGallery(c.sets.Synthetic, shownPerClass),
	})
	return b.Bytes(), err
}

func (c *Comparison) pair(i int) pair {
	p := pair{Synthetic: show(c.sets.Synthetic, match{image: i}), Training: show(c.sets.Training, c.training[i])}
	p.Synthetic.Name = fmt.Sprintf("image %d", i)
	if c.heldOut != nil {
		p.HeldOut = new(show(c.sameHeldOut, c.heldOut[i]))
	}
	return p
}

func show(set dataset.Dataset, m match) picture {
	return picture{template.URL(images.At(set, m.image).DataURL()), nameOf(set, m.image), set.Classes()[set.Label(m.image)], m.distance}
}

// nameOf is an image's file, or its place in an array.
func nameOf(set dataset.Dataset, i int) string {
	switch s := set.(type) {
	case evaluate.Subset:
		return nameOf(s.Dataset, s.IDs[i])
	case *dataset.Opened:
		return s.Path(i)
	}
	return fmt.Sprintf("image %d", i)
}
