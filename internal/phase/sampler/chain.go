package sampler

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/model/diffusion"
)

// AdapterFile is the name in share/ of the adapter, whose metadata hold the recipe.
const AdapterFile = "adapter.safetensors"

// A Format is a kind of released file that takes part in sampling.
type Format struct {
	File string // its name in share/
	// Open reads the file in the format version that the file names, and checks it against the generator's base,
	// classes and earlier links.
	Open func(g *Generator, recipe *Recipe, content []byte) (Link, error)
	// Describe is the headline of `dploda inspect`; an error says that the file is something else.
	Describe func(content []byte) (string, error)
}

// With returns a format that reads a file with other if holds reports true for it, and else with f.
func (f *Format) With(holds func(content []byte) bool, other *Format) *Format {
	choose := func(content []byte) *Format {
		if holds(content) {
			return other
		}
		return f
	}
	return &Format{
		File: f.File,
		Open: func(g *Generator, recipe *Recipe, content []byte) (Link, error) {
			return choose(content).Open(g, recipe, content)
		},
		Describe: func(content []byte) (string, error) { return choose(content).Describe(content) },
	}
}

// A Link is an opened file. It implements one of the interfaces below for each part that it plays in sampling.
type Link any

// An Attributer draws the attributes of an image, given its class. None of them is unknown. Goroutines call it at once.
type Attributer interface {
	Table() attributes.Table
	Row(g *Generator, index int) attributes.Row
	// Matching estimates, for each class, how many units have the attribute values in where, ignoring the unknown ones.
	// noise is the noise of each count.
	Matching(where attributes.Row) (units []float64, noise float64)
}

// Attributes returns the attributes of an image, or nil without an Attributer.
func (g *Generator) Attributes(index int) attributes.Row {
	if a, ok := First[Attributer](g); ok {
		return a.Row(g, index)
	}
	return nil
}

// An Annotator draws the masks or boxes of an image, toward which the image is then steered. Goroutines call it at once.
type Annotator interface {
	Regions() regions.Schema
	// Annotation takes about a millisecond and no device, so whoever stores an image computes it again.
	Annotation(g *Generator, index int) regions.Annotation
	// Having estimates, for each class, how many units have or lack the kinds of region as where demands. noise is the
	// noise of each count.
	Having(where map[int]bool) (units []float64, noise float64)
}

// A Starter sets the image and the timestep from which a request is denoised, in place of pure noise.
// Goroutines call it at once, each with its own random.
type Starter interface {
	Start(c *Compiled, r *diffusion.Request, random *draws.Draws)
}

// A Layouter draws an image's start without a device, for an Annotator to place regions on.
type Layouter interface {
	Layout(g *Generator, index int) []float32
}

// A Targeter gives an image the named blocks that go with its start, such as a map of tokens, toward which a Steerer moves it.
// Goroutines call it at once.
type Targeter interface {
	Target(c *Compiled, r *diffusion.Request, random *draws.Draws) map[string][]float32
}

// A Conditioner runs after the Starters, and sets what the network is told about the image or how its estimates are
// steered. Goroutines call it at once, each with its own random.
type Conditioner interface {
	Condition(c *Compiled, r *diffusion.Request, random *draws.Draws)
}

// A Steerer changes a cohort of images of one class together: first their starts, and then what the network has made of
// them.
type Steerer interface {
	CohortSize() int
	Compile(*Generator) (Steering, error)
}

// A Painter adds a finding to the finished images of a cohort, which steering would only deform. Goroutines call it at once.
type Painter interface {
	// Paints reports whether a class has a finding.
	Paints(class int) bool
	Paint(Cohort)
}

// A Steering is a Steerer on the generator's device. Goroutines call it at once, each with cohorts that fit the device's lanes.
type Steering interface {
	// Prepare changes the starts in place.
	Prepare(context.Context, []Cohort) error
	// Finish changes what the network drew in place.
	Finish(context.Context, []Cohort) error
	// Enlarge replaces finished images by those of the full size, and steers these. Images may have that size already.
	Enlarge(context.Context, []Cohort) error
	// Close frees the device's memory.
	Close()
}

// A Cohort is images of one class that are steered together, with values from -1 to 1.
type Cohort struct {
	Class      int
	Images     [][]float32
	Random     *draws.Stream
	Targets    map[string][][]float32 // each image's target, by the name of a Targeter's block
	Attributes []attributes.Row       // of each image
	// With an Annotator, these are each image's index, its regions, and the encoder's crop of it in the step under way.
	Indices     []int
	Annotations []regions.Annotation
	Crops       [][]float32
}

// A Supplier makes the first images of a class in place of the network. Of several Suppliers, the last in the chain
// makes the first images.
type Supplier interface {
	Origin() string      // as samples.npz names it
	Quota(class int) int // how many images of the class it makes
	Renderer(*Generator) (Renderer, error)
}

// A Renderer makes images, most efficiently Batch at a time.
type Renderer struct {
	Batch  int
	Render func(ctx context.Context, c *Compiled, indices []int, out Sink) error
}

// A Sink takes an image in CHW order, of Generator.ImageBytes, and must copy what it keeps.
type Sink = func(index int, image []uint8) error

// A Crediter hands out real public images, and names their source.
type Crediter interface {
	Credit(g *Generator, n int) *PublicImages
}

// A Labeler gives each image a probability for each class.
type Labeler interface {
	Labels(*Generator) (LabelFunc, error)
	// Balance corrects the labels of a whole set, in place.
	Balance(g *Generator, soft []float32)
}

// A LabelFunc returns the soft labels, one after another, of the images from index first on.
type LabelFunc func(ctx context.Context, g *Generator, first int, pixels []uint8) ([]float32, error)

// A Counter knows the noised number of units in each class.
type Counter interface {
	ClassCounts() []float32
}

// A Noter has something to tell those who get the images.
type Noter interface {
	Note() string
}

// An Exporter has a part in an exported diffusers pipeline.
type Exporter interface {
	Export(*Generator) Export
}

// Export is a link's part of a diffusers pipeline.
type Export struct {
	File     string         // the released file that the pipeline gets; "" if the link is left out
	Module   []byte         // Python source that defines link(job, tensors, settings): see pipeline.py
	Settings map[string]any // for that function
	Card     string         // a paragraph of the model card
	RunSteps bool           // the pipeline defaults to the run's number of steps, not to diffusers' 50
}

// A Tracer says what it has given to requests, so that other programs can draw the same images.
type Tracer interface {
	Trace(c *Compiled, requests []diffusion.Request) []safetensors.Tensor
}

// Attach appends the link of each format whose file is among files, by their names in share/.
func (g *Generator) Attach(formats []Format, recipe *Recipe, files map[string][]byte) error {
	hashes := recipe.Hashes()
	for _, f := range formats {
		content := files[f.File]
		if content == nil {
			continue
		}
		if want := hashes[f.File]; want != "" && want != Hash(content) {
			return fmt.Errorf("%s is damaged, or another run's", f.File)
		}
		link, err := f.Open(g, recipe, content)
		if err != nil {
			return fmt.Errorf("%s: %w", f.File, err)
		}
		if link != nil { // else the recipe does not use it
			g.Chain = append(g.Chain, link)
		}
	}
	return nil
}

// Hash names a file in a recipe.
func Hash(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// Links returns the generator's links that are a T, in order.
func Links[T any](g *Generator) (links []T) {
	for _, link := range g.Chain {
		if t, ok := link.(T); ok {
			links = append(links, t)
		}
	}
	return links
}

// First returns the generator's first link that is a T.
func First[T any](g *Generator) (link T, ok bool) {
	if links := Links[T](g); len(links) > 0 {
		return links[0], true
	}
	return link, false
}
