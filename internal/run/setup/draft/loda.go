package draft

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/model/pretrained"
)

// methodLoDA is DP-LoDA as Liu et al. published it, under its name in `dploda compare`.
const methodLoDA = "loda"

// maxLoDASteps are the most that have paid. Further time goes to the batch and to copies.
const maxLoDASteps = 320

// The rate suits the shipped bases. Networks as wide as ADM get a lower one, since an adapter's first weights shrink with the
// root of its input channels, and Adam's steps do not. Source: that reasoning, and no trial.
const shippedChannels, wideChannels = 64, 256

// preferSmallBase gives DP-LoDA the base that was made for the run's shape, if the owner has named none. It has learnt whole
// shapes, which adapters alone must draw, and the general one mostly textures. The shape is public, so the choice costs no ε.
// A joint run's shape is known once it is settled.
func (d *draft) preferSmallBase() error {
	if d.Method != methodLoDA || d.Base != "" || d.Proposal && d.sites == nil {
		return nil
	}
	small, err := pretrained.Load(pretrained.Small)
	if err == nil && small.Traits.Image == d.base.Traits.Image {
		d.base = small
	}
	return err
}

// lodaAlone changes the default settings to adapters alone, which draw from pure noise. The values are those
// of the measured runs (docs/results/paper.md). channels are those of the base's widest level, and unshuffle is its codec's factor.
func lodaAlone(s *config.RunSpec, channels, unshuffle int, grouped bool) {
	const (
		steps, rate = 200, 0.02
		// In units times ε: less lowers the learning rate, and more allows twice the rank.
		signalForRate, signalForRank = 60_000, 500_000
	)
	batch, images, epochs := 512, 10_000, 12
	if channels <= shippedChannels && unshuffle > 1 { // the network takes less than half the time
		batch, images, epochs = 2*batch, 2*images, 8
	}
	a, f, signal := &s.Adapter, &s.Finetune, float64(s.Nominal())*s.Privacy.Epsilon
	s.Mixture, s.Guide, s.Regions = nil, nil, nil
	f.LabelDrop = 0 // sampling uses no guidance
	if a.ClassMultiplier = 16; signal >= signalForRank {
		a.Rank, a.Alpha = 8, 8
	}
	f.Batch, f.Steps, f.EMA = max(1, min(batch, s.Nominal()/3)), steps, emaOver(steps)
	if grouped {
		f.Copies = min(batch/f.Batch, maxCopies)
	}
	f.TimeRange, f.TimePower = []float64{0, 1}, 0.6 // the class is decided at high noise; load_lora_weights, too, needs all times
	slower := min(signal/signalForRate, 1)
	if channels > wideChannels {
		slower *= shippedChannels / float64(channels)
	}
	setLearningRate(f, phase.TwoDigitsUp(rate*math.Sqrt(slower)))
	// In so few steps, ddpm draws images that are too much alike.
	s.Sample = config.Sample{Images: images, Sampler: "dpm++", Steps: 8}
	// Some images resemble another class than their own. The classifier should doubt their labels, and not let them choose its epoch.
	e := &s.Evaluate
	e.Epochs, e.Replicas, e.LabelSmoothing, e.Choose = epochs, 1, 0.1, config.ChooseLast
}

// rehearses reports that a few public images stand in for many private ones.
func (d *draft) rehearses() bool {
	return d.Public && d.Method == methodLoDA && !d.Proposal && d.nominal > 2*len(d.units)
}

// describeAdapters says what a run trains whose adapters do all the work, and else returns "".
func (d *draft) describeAdapters() (string, error) {
	if d.Method != methodLoDA || d.Proposal {
		return "", nil
	}
	r, err := d.plan()
	if err != nil {
		return "", err
	}
	a := d.settings.Adapter
	text := fmt.Sprintf("adapters of rank %d on the layers %s, with %s trained parameters", a.Rank, strings.Join(a.Targets, " and "), terminal.Grouped(r.Dim()))
	if usual := d.usualAdapter; a.Rank != usual.Rank || !slices.Equal(a.Targets, usual.Targets) {
		text += fmt.Sprintf("; the usual rank %d on %s would get too much noise at this ε", usual.Rank, strings.Join(usual.Targets, " and "))
	}
	return text, nil
}

// textToImage changes the settings for a base that takes prompts. channels are as in lodaAlone.
func textToImage(s *config.RunSpec, channels int) {
	s.Adapter.ClassMultiplier = 1
	if s.Mixture != nil {
		adaptAttention(s)
		return
	}
	f := &s.Finetune
	s.Sample.Images = 1000
	if channels <= wideChannels {
		adaptNarrow(s)
		return
	}
	adaptAttention(s)
	f.TimePower, f.LabelDrop = 1, 0.1 // guidance needs the empty prompt trained, too
	s.Sample.Steps, s.Sample.Guidance = 20, 1
}

// adaptAttention is for Stable Diffusion at its published size. It is not measured: layers and learning rate are those of
// DP-LDM's published recipe (Lyu et al. 2023, arXiv 2305.15759).
func adaptAttention(s *config.RunSpec) {
	const mostRate = 2e-3
	s.Adapter.Targets = []string{"attention"}
	setLearningRate(&s.Finetune, min(s.Finetune.LearningRate, mostRate))
}

// adaptNarrow is for a network that knows too little for that recipe. Its convolutions must learn the images, and its attention
// the classes. Half the rank keeps the noise of so many layers down.
func adaptNarrow(s *config.RunSpec) {
	// A narrow text-to-image base gets this learning rate, since it has no class embedding that could learn faster than the adapters.
	// Source: trials on Fashion-MNIST with the base of tools/small_stable_diffusion.py.
	const narrowRate = 0.03
	a := &s.Adapter
	a.Targets, a.Rank, a.Alpha = []string{"conv", "attention"}, a.Rank/2, a.Alpha/2
	setLearningRate(&s.Finetune, narrowRate)
}
