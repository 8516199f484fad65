package draft

import (
	"math"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/guide"
	"github.com/dploda/dploda/internal/method/linear"
	"github.com/dploda/dploda/internal/method/mixture"
	"github.com/dploda/dploda/internal/method/mixture/latent"
	"github.com/dploda/dploda/internal/method/score"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/runplan"
	"github.com/dploda/dploda/model/pretrained"
)

// UseDefaultMethod gives a config the sections that init writes for its default method. Tune supplies their values.
// encoder is as init's flag has it.
func UseDefaultMethod(spec *config.RunSpec, base *pretrained.Base, encoder string) {
	spec.Mixture = config.DefaultMixture()
	r := runOf(spec, base)
	if !guide.Fits(r) {
		return
	}
	spec.Guide = config.DefaultGuide()
	if !r.Regions.Empty() {
		spec.Regions = config.DefaultRegions()
	}
	if d := (&draft{base: base}); encoder == "" && d.longerSide() >= d.minEncodedSide() {
		encoder = vit.Default
	}
	if encoder != "none" {
		spec.Guide.Encoder = encoder
	}
}

// Recommend is for the cells of stored comparisons. It gives a config the generator of init --encoder none, and keeps
// its sample.images, evaluate and score.
func Recommend(spec *config.RunSpec, base *pretrained.Base) error {
	images, evaluate := spec.Sample.Images, spec.Evaluate
	if err := recommend(runOf(spec, base), spec.Data.Grouped()); err != nil {
		return err
	}
	spec.Sample.Images, spec.Evaluate = images, evaluate
	return fitToNoise(spec, func() (*runplan.Plan, error) { return runplan.New(spec, base) })
}

// recommendScore adds a score where the units allow one. Its images depend on the units in the folder's test split.
func recommendScore(r *phase.Run, testUnits int, grouped, joint bool) {
	r.Spec.Score = score.Recommended(r, testUnits, grouped, joint)
}

// recommend decides which methods a new config combines, and their settings: a mixture whose samples
// a guide and the adapters refine. It fills in r.Spec from public values
// alone: the base, the number of classes, the nominal size and (ε, δ).
func recommend(r *phase.Run, grouped bool) error {
	s, choose := r.Spec, withoutGuide
	if guide.Fits(r) {
		choose = withGuide
	}
	a, f := &s.Adapter, &s.Finetune
	a.Kind, a.Rank, a.Alpha, a.Targets = "loda", 4, 4, []string{"conv"}
	f.Copies, f.Clip, f.Beta1, f.TimePower = 1, 1e-3, 0.8, 1.25
	e := &s.Evaluate
	e.Classifiers = []string{string(classifier.Default(r.Base.Codec().Image))}
	e.Epochs = 8
	e.Batch = 32
	e.LearningRate = 2e-3
	e.Replicas = 8
	e.LabelSmoothing = 1e-9
	maxTime, err := diffusionTime(r, choose(r))

	batch := max(1, min(f.Batch, s.Nominal()/3))
	if grouped { // each copy takes another of a unit's images
		f.Copies = min(f.Batch/batch, maxCopies)
	}
	f.Batch, f.TimeRange = batch, []float64{0, maxTime}
	setLearningRate(f, fullRate)
	if err == nil && s.Guide != nil {
		err = divideBudget(r)
	}
	return err
}

// enlarges reports that a guide can make larger images of the base's own.
func (d *draft) enlarges() bool { return d.base.Resizable() && d.guided() }

// guided reports whether the run has a guide.
func (d *draft) guided() bool { return d.Method != methodLoDA && guide.Fits(d.run()) }

// withGuide gives most of the time to the guide, which adds most (docs/results). It returns
// the most noise that the network is trained for. Source: trials on the sets of tools/suite.py.
func withGuide(r *phase.Run) (maxNoise float64) {
	s := r.Spec
	s.Mixture, s.Guide = &config.Mixture{Format: config.Format, Noise: 0.4}, config.DefaultGuide()
	s.Guide.Format = config.Format
	if !r.Regions.Empty() {
		s.Regions = config.DefaultRegions()
	}
	s.Finetune.Batch, s.Finetune.Steps, s.Finetune.EMA = 96, 24, 0.7
	s.Evaluate.Epochs, s.Evaluate.AugmentSkip = 20, 0.5 // as many steps as without a guide, on fewer images
	s.Sample = config.Sample{Images: usualImages, Sampler: "ddpm", Steps: 1, RefineNoise: s.Mixture.Noise, SteerAgain: true}
	return s.Mixture.Noise * maxContrast
}

// usefulToMixture is the most μ² that a mixture of targets gains from.
func usefulToMixture(r *phase.Run) float64 { return mixture.UsefulMuSquared(r) }

// Source: a bound on the standard deviation of usual images from -1 to 1.
const maxContrast = 0.7

// withoutGuide is for latents and for very many classes. The mixture and the network then make the textures.
func withoutGuide(r *phase.Run) (maxNoise float64) {
	const maxSpread = 1.0 / 3 // of a component, for a signal of 1
	s := r.Spec
	latent.Recommend(r)
	s.Finetune.Batch, s.Finetune.Steps, s.Finetune.EMA = 512, 100, 0.9
	s.Sample = config.Sample{Images: 50_000, Sampler: "ddpm", Steps: 3}
	return s.Mixture.Noise * maxSpread
}

// fullRate is the learning rate of a run whose signal-to-noise ratio is fullSignal or more. Source: trials on the sets of tools/suite.py.
const fullRate, fullSignal = 0.03, 5000

// diffusionTime is the time at which an image has so much noise.
func diffusionTime(r *phase.Run, maxNoise float64) (float64, error) {
	maxNoise *= r.Base.Codec().NoiseGain()
	tables, err := r.Base.Traits.Tables()
	if err != nil {
		return 0, err
	}
	return math.Ceil(100*float64(tables.TimestepOf(maxNoise)+1)/float64(tables.Timesteps())) / 100, nil
}

// fitLearningRate lowers the rate with the run's signal-to-noise ratio, because Adam moves as far on
// noise as on signal.
func fitLearningRate(f *config.Finetune, noiseMultiplier float64) {
	signal := float64(f.Batch) * math.Sqrt(float64(f.Steps)) / noiseMultiplier
	setLearningRate(f, phase.TwoDigitsUp(fullRate*min(1, math.Sqrt(signal/fullSignal))))
}

// setLearningRate makes the rate fall to a tenth.
func setLearningRate(f *config.Finetune, rate float64) {
	f.LearningRate = rate
	f.FinalLearningRate = config.TenthOf(rate)
}

// linearSteps are those of a direct classifier that has the whole budget.
const linearSteps = linear.DirectSteps

// linearShare is the part of the budget that the direct classifier gets beside the images.
var linearShare = linear.TunedShare
