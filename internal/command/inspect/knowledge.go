package inspect

import (
	"cmp"
	"fmt"
	"os"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/model/pretrained"
)

// encoderFacts is a base's encoder.
type encoderFacts struct {
	header
	Name         string `json:"name"`
	Architecture string `json:"architecture"`
	Licence      string `json:"licence,omitempty"`
	Image        [3]int `json:"image"`
	Dimensions   int    `json:"dimensions"`
	Hash         string `json:"sha256"`
}

func describeEncoder(path string, e *encoder.Encoder) *encoderFacts {
	return &encoderFacts{header{"encoder", path}, e.Name, e.Architecture, e.Licence, [3]int{e.Input.C, e.Input.H, e.Input.W}, e.Dimensions(), e.Hash}
}

func (f *encoderFacts) title() string {
	return fmt.Sprintf("an encoder with %d features: %s (%s)", f.Dimensions, f.Name, f.Architecture)
}

func (f *encoderFacts) rows(t *terminal.Table) {
	t.Row("encoder's input", "%d x %d x %d (channels, height, width)", f.Image[0], f.Image[1], f.Image[2])
	t.Row("encoder's licence", "%s", cmp.Or(f.Licence, "not stated"))
	t.Row("encoder's sha256", "%s", f.Hash)
}

// publicFacts is a base's pool of public images.
type publicFacts struct {
	header
	Images  int    `json:"images"`
	Image   [3]int `json:"image"`
	Classes int    `json:"classes"`
	Source  string `json:"source"`
	Licence string `json:"licence"`
	Encoder string `json:"encoder_sha256,omitempty"` // whose features it holds
}

func describePublic(path string, p *pretrained.PublicImages) *publicFacts {
	c, h, w := p.Shape()
	return &publicFacts{header{"public-images", path}, p.Len(), [3]int{c, h, w}, len(p.Classes()), p.Source, p.Licence, p.Encoder}
}

func (f *publicFacts) title() string {
	return fmt.Sprintf("%s from %s", terminal.Count(f.Images, "public image"), f.Source)
}

func (f *publicFacts) rows(t *terminal.Table) {
	t.Row("their size", "%d x %d x %d (channels, height, width)", f.Image[0], f.Image[1], f.Image[2])
	t.Row("their classes", "%d", f.Classes)
	t.Row("their licence", "%s", f.Licence)
	if f.Encoder != "" {
		t.Row("their features", "by the encoder with sha256 %s", f.Encoder)
	}
}

// inspectParsed reads a file by the parser of its format.
func inspectParsed[T any, F facts](path string, parse func([]byte) (T, error), describe func(string, T) F) (facts, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	parsed, err := parse(content)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return describe(path, parsed), nil
}
