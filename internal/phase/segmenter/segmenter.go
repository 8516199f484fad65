// Package segmenter measures what synthetic pairs teach. A small U-Net learns from them alone, and its
// overlap with real masks gives a Dice.
package segmenter

import (
	"context"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/batch"
	"github.com/dploda/dploda/internal/phase"
)

// File is the segmenter in share/. It is made of the synthetic pairs alone.
const File = "segmenter.safetensors"

const format = "dploda segmenter 1"

// Spec says what a segmenter is for.
type Spec struct {
	Kinds []string
	Shape device.Shape
}

// For is the Spec of a run's segmenter.
func For(r *phase.Run) Spec { return Spec{r.Regions.Kinds, r.Base.Codec().Image} }

// A Segmenter gives each pixel a kind, or none. It takes one call at a time.
type Segmenter struct {
	Spec
	weights []float32
	fixed   []float32 // the scores of the best mask that ignores the image
	typical []float32 // the median pixels of each kind in the synthetic masks that have it, and then those of all kinds

	shrink, enlarge *resample.Scaler // shrink scales images to the network's input, and enlarge its scores to an image's size
	runner          *batch.Runner
}

func (s Spec) empty(parameters int) *Segmenter {
	return &Segmenter{
		Spec: s, weights: make([]float32, parameters), fixed: make([]float32, s.output().Len()), typical: make([]float32, len(s.Kinds)+1),
		shrink: resample.New(s.Shape, s.input().H, s.input().W), enlarge: resample.New(s.output(), s.Shape.H, s.Shape.W),
	}
}

func (s *Segmenter) tensors() []safetensors.Tensor {
	out := s.output()
	return []safetensors.Tensor{
		{Name: "weights", Dims: []int{len(s.weights)}, Data: s.weights},
		{Name: "fixed", Dims: []int{out.C, out.H, out.W}, Data: s.fixed},
		{Name: "typical", Dims: []int{len(s.typical)}, Data: s.typical},
	}
}

// Open reads what Fit returned.
func (s Spec) Open(file []byte, threads int) (*Segmenter, error) {
	stored, metadata, err := safetensors.Decode(file)
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", File, err)
	}
	list, err := s.forward()
	if err != nil {
		return nil, err
	}
	opened := s.empty(list.Trainable())
	for _, t := range opened.tensors() {
		i := slices.IndexFunc(stored, func(other safetensors.Tensor) bool { return other.Name == t.Name && slices.Equal(other.Dims, t.Dims) })
		if metadata["format"] != format || i < 0 {
			return nil, fmt.Errorf("%s is no segmenter for this run's regions", File)
		}
		copy(t.Data, stored[i].Data)
	}
	exe, runner, err := compile(list, threads)
	if err != nil {
		return nil, err
	}
	opened.runner = runner
	return opened, exe.SetTrainable(opened.weights)
}

// planes are the network's input, from -1 to 1.
func (s *Segmenter) planes(pixels []uint8) []float32 {
	planes := make([]float32, s.input().Len())
	resample.Scale(s.shrink, planes, pixels)
	for i, v := range planes {
		planes[i] = float32(v/127.5) - 1
	}
	return planes
}

// mask gives each pixel of an image the kind with the highest positive score, as regions.Annotation numbers them.
func (s *Segmenter) mask(scores []float32) []uint8 {
	large, area := make([]float32, s.enlarge.To.Len()), s.Shape.H*s.Shape.W
	resample.Scale(s.enlarge, large, scores)
	mask, best := make([]uint8, area), make([]float32, area)
	for kind := range s.Kinds {
		for i, score := range large[kind*area:][:area] {
			if score > best[i] {
				mask[i], best[i] = uint8(kind+1), score
			}
		}
	}
	return mask
}

// predict passes on the mask of each of these images, from several goroutines.
func (s *Segmenter) predict(ctx context.Context, images dataset.Dataset, ids []uint32, take func(i int, mask []uint8)) error {
	load := func(stream device.Stream, lane, i int) error {
		return stream.SetInput(imageInput, lane, s.planes(images.Image(int(ids[i]))))
	}
	return s.runner.Forward(ctx, len(ids), load, func(stream device.Stream, lane, i int) error {
		scores := make([]float32, len(s.fixed))
		err := stream.Output(scoresOutput, lane, scores)
		take(i, s.mask(scores))
		return err
	})
}
