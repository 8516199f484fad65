package pretraining

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/tfevents"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/pretraining/denoise"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// DenoisingOptions say on which public images a base is measured.
type DenoisingOptions struct {
	Data    string // a folder in any layout that `dploda init` reads
	State   string // the site's state folder, whose private images are refused; "" for none
	Images  int    // at most so many, from all over the set
	Threads int    // 0: all cores
}

// Denoising measures how well a base removes noise from images that are scaled to its size.
func Denoising(ctx context.Context, source string, o DenoisingOptions) (denoise.Scores, error) {
	base, err := pretrained.Load(source)
	if err != nil {
		return nil, err
	}
	data, err := inputs.OpenPublic(o.Data, o.State, base.Codec().Image)
	if err != nil {
		return nil, err
	}
	return measure(ctx, base, data, o.Images, choice.Current(), cmp.Or(o.Threads, runtime.NumCPU()))
}

func measure(ctx context.Context, base *pretrained.Base, data dataset.Dataset, n int, dev device.Device, threads int) (_ denoise.Scores, err error) {
	var values [][]float32
	if ids := evenly(data, min(n, data.Len())); base.Autoencoder != nil {
		if values, err = encode(ctx, base.Autoencoder, data, ids, dev, threads); err != nil {
			return nil, err
		}
	} else {
		for _, id := range ids {
			pixels := data.Image(id)
			values = append(values, make([]float32, len(pixels)))
			diffusion.Levels(values[len(values)-1], pixels)
		}
	}
	return denoise.Measure(ctx, base, values, dev, threads)
}

// monitor measures a base under way.
type monitor struct {
	images dataset.Dataset
	what   string // they are, for people
	obs    watch.Observer
}

const monitorImages = 32

// newMonitor takes other drawings than those trained on, or the data's test split; training images
// only where there is neither.
func newMonitor(spec *config.PretrainSpec, folder string, trained dataset.Dataset, obs watch.Observer) *monitor {
	var heldOut dataset.Dataset
	var err error
	if other := *spec; spec.Data.Drawn() {
		other.Data.Seed, other.Data.TrainImages = spec.Data.Seed+1, monitorImages
		heldOut, _, err = Open(&other, "")
	} else if spec.Train.Handwriting == nil && len(spec.Data.Images) == 0 {
		heldOut, err = inputs.Reader{}.Test(spec.Data, folder)
	}
	if err != nil || heldOut == nil || heldOut.Len() == 0 || shapeOf(heldOut) != shapeOf(trained) {
		return &monitor{trained, "training images", obs}
	}
	return &monitor{heldOut, "held-out images", obs}
}

// report tells the terminal and TensorBoard how the average of the weights denoises after a step.
func (m *monitor) report(ctx context.Context, p *pretrainer, folder string, step int) error {
	base, err := p.averaged()
	if err != nil {
		return err
	}
	scores, err := measure(ctx, base, m.images, monitorImages, p.dev, p.threads)
	if err != nil {
		return err
	}
	event, leads := tfevents.Event{Step: int64(step)}, make([]string, len(scores))
	for i, s := range scores {
		leads[i] = s.String()
		event.Scalars = append(event.Scalars, tfevents.Scalar{Tag: fmt.Sprintf("lead_over_filter_db/noise_%g", s.Noise), Value: s.Lead()})
	}
	m.obs.Note(fmt.Sprintf("step %d, denoising of %s against a linear filter: %s", step, m.what, strings.Join(leads, ", ")))
	if step == len(p.rates) && !scores.BeatFilter() {
		m.obs.Note("WARNING: at some noise this base denoises no better than a linear filter, and will draw poorly: raise train.images, or start from builtin:general")
	}
	// A file for each event needs no history after a restart.
	file, err := tfevents.Open(filepath.Join(folder, fmt.Sprintf("events.out.tfevents.%010d", step)))
	if err != nil {
		return err
	}
	return errors.Join(file.Append(event), file.Close())
}
