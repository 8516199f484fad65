package encoder

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/format/safetensors"
)

// MaxSize bounds an encoder's file, in bytes: a ResNet-152 has 116 million.
const MaxSize = 256 << 20

// The keys of the file's metadata, and the names of its tensors beside the network's.
const (
	keyFormat       = "dploda.encoder"
	keyArchitecture = "dploda.architecture"
	keyName         = "dploda.name"
	keyLicence      = "dploda.licence"
	keyImage        = "dploda.image" // channels, height and width
	keyStages       = "dploda.stages"

	format      = "1"
	cutFormat   = "2" // has keyStages
	imageFormat = "%d %d %d"

	networkPrefix = "network."
	imageMean     = "image.mean"
	imageStd      = "image.std"
	center        = "features.mean"
	whitening     = "features.whitening"
)

// IsEncoder says whether a safetensors file with such metadata is an encoder's.
func IsEncoder(metadata map[string]string) bool { return metadata[keyFormat] != "" }

// Parse reads an encoder's file.
func Parse(content []byte) (*Encoder, error) {
	tensors, metadata, err := safetensors.Decode(content)
	if err != nil {
		return nil, err
	}
	n := &Network{Architecture: metadata[keyArchitecture], Name: metadata[keyName], Licence: metadata[keyLicence], weights: map[string]safetensors.Tensor{}}
	switch version := metadata[keyFormat]; version {
	case format:
	case cutFormat:
		if n.stages, err = strconv.Atoi(metadata[keyStages]); err != nil {
			return nil, fmt.Errorf("its metadata key %s is %.20q, not a number", keyStages, metadata[keyStages])
		}
	case "":
		return nil, errors.New("it is not an encoder that dploda wrote: its metadata do not say so")
	default:
		return nil, fmt.Errorf("it has encoder format %q; this dploda reads %q and %q", version, format, cutFormat)
	}
	if _, err := fmt.Sscanf(metadata[keyImage], imageFormat, &n.Input.C, &n.Input.H, &n.Input.W); err != nil {
		return nil, fmt.Errorf("its metadata key %s is %s, not three numbers", keyImage, strconv.Quote(metadata[keyImage]))
	}
	others := map[string]safetensors.Tensor{}
	for _, t := range tensors {
		if name, ok := strings.CutPrefix(t.Name, networkPrefix); ok {
			t.Name = name
			n.weights[name] = t
			continue
		}
		others[t.Name] = t
	}
	n.mean, n.std = others[imageMean].Data, others[imageStd].Data
	if err := n.check(); err != nil {
		return nil, err
	}
	e := &Encoder{Network: n, Hash: hashOf(content), center: others[center].Data}
	return e, e.setWhitening(others[whitening])
}

func hashOf(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

func (e *Encoder) setWhitening(t safetensors.Tensor) error {
	width := e.Width()
	if len(e.center) != width || len(t.Dims) != 2 || t.Dims[0] < 1 || t.Dims[1] != width || len(t.Data) != t.Dims[0]*width ||
		slices.ContainsFunc(t.Data, notFinite) || slices.ContainsFunc(e.center, notFinite) {
		return fmt.Errorf("its tensors %s and %s do not fit the network's %d features", center, whitening, width)
	}
	e.whitening = make([][]float32, width)
	for i, w := range t.Data {
		e.whitening[i%width] = append(e.whitening[i%width], w)
	}
	return nil
}

// Limits of the images that a network takes.
const (
	minSide = 8
	maxSide = 512
)

// check holds what a network says of its images against the limits, and builds it.
func (n *Network) check() error {
	i := n.Input
	switch {
	case i.C != 1 && i.C != 3:
		return fmt.Errorf("it takes images of %d channels; dploda has grey ones and RGB", i.C)
	case min(i.H, i.W) < minSide || max(i.H, i.W) > maxSide:
		return fmt.Errorf("images of %dx%d pixels are beyond what an encoder takes: %d to %d a side", i.H, i.W, minSide, maxSide)
	case len(n.mean) != i.C || len(n.std) != i.C || slices.ContainsFunc(n.mean, notFinite) || slices.ContainsFunc(n.std, func(v float32) bool { return notFinite(v) || v <= 0 }):
		return fmt.Errorf("it must say the mean and the deviation of pixels in each of %d channels", i.C)
	case strings.ContainsFunc(n.Name+n.Licence, func(r rune) bool { return r < ' ' }) || n.Name == "":
		return errors.New("its name and licence must be one line of text each: reports quote them")
	}
	return n.build()
}
