// Package denoise measures a base in seconds: how much better than a linear filter one evaluation
// of its network removes Gaussian noise from public images. That ranks bases as their samples do.
package denoise

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/dct"
	"github.com/dploda/dploda/internal/nn/batch"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/adapter"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// Levels are the standard deviations of the noise that is measured, on values from -1 to 1.
var Levels = []float64{0.05, 0.2, 0.8}

// Score is the peak signal-to-noise ratio after denoising at one level of noise, in dB.
type Score struct {
	Noise  float64 `json:"noise"`
	Base   float64 `json:"base_psnr"`
	Filter float64 `json:"filter_psnr"`
}

// Lead is by how many dB the base beats the filter.
func (s Score) Lead() float64 { return s.Base - s.Filter }

func (s Score) String() string { return fmt.Sprintf("%+.2f dB at noise %g", s.Lead(), s.Noise) }

// Measure scores a base at each of Levels. Images are the values that its network works on, pixels
// from -1 to 1 or latents. The network is told no class and no prototype, or class 0 if it must
// have one. The filter is Wiener's for these very images: it knows the variance of each frequency.
func Measure(ctx context.Context, base *pretrained.Base, images [][]float32, dev device.Device, threads int) (Scores, error) {
	list, err := task.DenoiseList(base.Config, adapter.Spec{Kind: adapter.None})
	if err != nil {
		return nil, err
	}
	exe, err := dev.Compile(list)
	if err != nil {
		return nil, err
	}
	if err := base.SetParams(exe, list); err != nil {
		return nil, err
	}
	runner, err := batch.New(exe, dev, threads)
	if err != nil {
		return nil, err
	}
	tables, times, err := base.Schedule()
	if err != nil {
		return nil, err
	}
	codec, class := base.Codec(), 0
	if base.Traits.NoLabelRow {
		class = base.PublicClasses()
	}
	scale := codec.Scale()
	if codec.UnitRange { // all is measured in the network's range
		images, codec.UnitRange = toUnitRange(images), false
	}
	size, grid := codec.Source().Len(), codec.Grid()
	filter, noise := newWiener(codec.Source(), images), draws.New(draws.SeedKey(0, "denoise"))
	var scores Scores
	for _, level := range Levels {
		t := tables.TimestepOf(level * scale)
		a, s := tables.Signal[t], tables.Noise[t]
		noisy := make([][]float32, len(images)) // in the grid's order, before empty prototype channels
		byBase, byFilter := make([]float64, len(images)), make([]float64, len(images))
		for i, image := range images {
			x := make([]float32, size)
			noise.Stream(uint64(i), 0, draws.Noise).Normals(x)
			diffusion.AddNoise(x, image, x, a, s)
			byFilter[i] = squaredError(filter.denoise(x, a, s), image, base.Autoencoder == nil)
			noisy[i] = make([]float32, base.Layout().InChannels*grid.H*grid.W)
			codec.Unshuffle(noisy[i], x)
		}
		load := func(stream device.Stream, lane, i int) error {
			if base.Layout().ClassRows > 0 {
				if err := stream.SetIndex(diffusion.ClassIndex, lane, class); err != nil {
					return err
				}
			}
			if err := stream.SetInput(diffusion.TimeInput, lane, times[t]); err != nil {
				return err
			}
			return stream.SetInput(diffusion.SampleInput, lane, noisy[i])
		}
		read := func(stream device.Stream, lane, i int) error {
			predicted, clean := make([]float32, size), make([]float32, size)
			if err := stream.Output(diffusion.OutputName, lane, predicted); err != nil {
				return err
			}
			base.Traits.Prediction.Clean(predicted, noisy[i][:size], predicted, a, s)
			codec.Shuffle(clean, predicted)
			byBase[i] = squaredError(clean, images[i], base.Autoencoder == nil)
			return nil
		}
		if err := runner.Forward(ctx, len(images), load, read); err != nil {
			return nil, err
		}
		scores = append(scores, Score{Noise: level, Base: psnr(byBase, 2*scale), Filter: psnr(byFilter, 2*scale)})
	}
	return scores, nil
}

func toUnitRange(images [][]float32) [][]float32 {
	mapped := make([][]float32, len(images))
	for i, image := range images {
		for _, v := range image {
			mapped[i] = append(mapped[i], (v+1)/2)
		}
	}
	return mapped
}

// Scores has one Score for each level of noise.
type Scores []Score

// BeatFilter says whether the base is ahead of the filter at every level.
func (scores Scores) BeatFilter() bool {
	return !slices.ContainsFunc(scores, func(s Score) bool { return !(s.Lead() > 0) })
}

// squaredError is the mean of it; estimates of pixels are clamped to their range first.
func squaredError(estimate, truth []float32, pixels bool) (sum float64) {
	for i, v := range estimate {
		if pixels {
			v = min(max(v, -1), 1)
		}
		sum += float64(v-truth[i]) * float64(v-truth[i])
	}
	return sum / float64(len(truth))
}

// psnr returns the PSNR for the mean of some squared errors, on a range of that width.
func psnr(errors []float64, width float64) float64 {
	var sum float64
	for _, e := range errors {
		sum += e
	}
	return 10 * math.Log10(width*width*float64(len(errors))/sum)
}

// wiener is the best linear filter for images whose DCT coefficients are uncorrelated.
type wiener struct {
	transform      *dct.Transform
	mean, variance []float32 // the mean is 0 but for each channel's lowest frequency
}

func newWiener(shape device.Shape, images [][]float32) wiener {
	w := wiener{dct.New(shape), make([]float32, shape.Len()), make([]float32, shape.Len())}
	n := float32(len(images))
	for _, image := range images {
		for i, c := range w.transform.Forward(image) {
			w.variance[i] += c * c / n
			if i%(shape.H*shape.W) == 0 {
				w.mean[i] += c / n
			}
		}
	}
	for i, m := range w.mean {
		w.variance[i] = max(w.variance[i]-m*m, 0)
	}
	return w
}

// denoise estimates x0 from x = a·x0 + s·ε.
func (w wiener) denoise(x []float32, a, s float32) []float32 {
	c := w.transform.Forward(x)
	for i, v := range w.variance {
		c[i] = w.mean[i] + a*v/(a*a*v+s*s)*(c[i]-a*w.mean[i])
	}
	return w.transform.Inverse(c)
}
