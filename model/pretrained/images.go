package pretrained

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/safetensors"
)

// PublicImages are a pool of public images that a base brings along. Runs may hand some of
// them out, and say then where they are from.
type PublicImages struct {
	*dataset.Memory
	Source, Licence string // one line of text each
	// Features are the images' vectors by the encoder with the hash Encoder; nil without one.
	// They are kept so that every machine chooses the same images, and at once.
	Features [][]float32
	Encoder  string
}

// The keys of the pool's metadata, and its tensors: bytes [image][channel][row][column],
// the number of each image's class, and its vector in half precision.
const (
	keyImages  = "dploda.public_images"
	keySource  = "dploda.source"
	keyLicence = "dploda.licence"
	keyClasses = "dploda.classes" // their names, a JSON list
	keyEncoder = "dploda.encoder_sha256"

	imagesFormat = "1"

	images   = "images"
	labels   = "labels"
	features = "features"
)

// IsPublicImages says whether a safetensors file with such metadata holds public images.
func IsPublicImages(metadata map[string]string) bool { return metadata[keyImages] != "" }

// maxPublicImages bounds the file, in bytes: 130,000 images of 32x32 in colour.
const maxPublicImages = 512 << 20

func (p *PublicImages) check() error {
	for _, said := range []struct{ what, text string }{{"source", p.Source}, {"licence", p.Licence}} {
		if strings.TrimSpace(said.text) == "" || strings.ContainsFunc(said.text, unicode.IsControl) {
			return fmt.Errorf("public images need their %s in one line of text: people who get some of them are told", said.what)
		}
	}
	if p.Len() == 0 {
		return errors.New("it holds no image")
	}
	return nil
}

// ParsePublicImages reads a base's [ImagesFile].
func ParsePublicImages(content []byte) (*PublicImages, error) {
	tensors, metadata, err := safetensors.DecodeSome(content, func(string) bool { return true })
	if err != nil {
		return nil, err
	}
	if version := metadata[keyImages]; version != imagesFormat {
		return nil, fmt.Errorf("its format of public images is %q; this dploda reads %q", version, imagesFormat)
	}
	var names []string
	if err := json.Unmarshal([]byte(metadata[keyClasses]), &names); err != nil {
		return nil, fmt.Errorf("its metadata key %s is no list of names", keyClasses)
	}
	byName := map[string]safetensors.Tensor{}
	for _, t := range tensors {
		byName[t.Name] = t
	}
	pixels, classes := byName[images], byName[labels]
	if len(pixels.Dims) != 4 || pixels.Bytes == nil || len(classes.Data) != pixels.Dims[0] {
		return nil, fmt.Errorf("it lacks a tensor %s of bytes with four dimensions, or one of %s for each", images, labels)
	}
	numbers := make([]uint16, len(classes.Data))
	for i, l := range classes.Data {
		if numbers[i] = uint16(l); float32(numbers[i]) != l {
			return nil, fmt.Errorf("a label of its images is %v, which is no class", l)
		}
	}
	d := pixels.Dims
	m, err := dataset.NewMemory(d[1], d[2], d[3], names, pixels.Bytes, numbers)
	if err != nil {
		return nil, err
	}
	p := &PublicImages{Memory: m, Source: metadata[keySource], Licence: metadata[keyLicence]}
	if f, ok := byName[features]; ok {
		if len(f.Dims) != 2 || f.Dims[0] != d[0] || len(f.Data) == 0 {
			return nil, fmt.Errorf("its tensor %s lacks a row for each image", features)
		}
		p.Features, p.Encoder = slices.Collect(slices.Chunk(f.Data, f.Dims[1])), metadata[keyEncoder]
	}
	return p, p.check()
}
