package draft

import (
	"math"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/internal/method/guide"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/format3"
	"github.com/dploda/dploda/pipeline/internal/method/mixture/joint"
	"github.com/dploda/dploda/pipeline/internal/method/score"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/runplan"
)

// Recommend gives a config the generator that init would write, and keeps its sample.images, evaluate and score.
func Recommend(spec *config.RunSpec, base *pretrained.Base) error {
	images, evaluate := spec.Sample.Images, spec.Evaluate
	if err := recommend(&phase.Run{Spec: spec, Base: base, Classes: inputs.ClassNames(spec.Data), Attributes: spec.Data.Attributes.Schema()}, spec.Data.Grouped()); err != nil {
		return err
	}
	spec.Sample.Images, spec.Evaluate = images, evaluate
	return fitToNoise(spec, func() (*runplan.Plan, error) { return runplan.New(spec, base) })
}

// recommendScore adds a score where the units allow one. Its images depend on the units in the folder's test split.
func recommendScore(r *phase.Run, testUnits int, grouped bool) {
	r.Spec.Score = score.Recommended(r, testUnits, grouped)
}

// recommend decides which methods a new config combines, and their settings: a mixture whose samples
// a guide and the adapters refine. It fills in r.Spec, which run.yaml.tmpl prints, from public values
// alone: the base, the number of classes, the nominal size and (ε, δ).
func recommend(r *phase.Run, grouped bool) error {
	s, choose := r.Spec, withoutGuide
	if guide.Fits(r) {
		choose = withGuide
	}
	a, f := &s.Adapter, &s.Finetune
	a.Kind, a.Rank, a.Alpha, a.Targets = "loda", 4, 4, []string{"conv"}
	f.Copies, f.Clip, f.Beta1, f.TimePower = 1, 1e-3, 0.8, 1.25
	s.Evaluate = config.Evaluate{Epochs: 8, Batch: 32, LearningRate: 2e-3, Replicas: 8, Augment: true, LabelSmoothing: 1e-9}
	maxTime, err := diffusionTime(r, choose(r))

	batch := max(1, min(f.Batch, s.Nominal()/3))
	if grouped { // each copy takes another of a unit's images
		f.Copies = min(f.Batch/batch, maxCopies)
	}
	f.Batch, f.TimeRange = batch, []float64{0, maxTime}
	setLearningRate(f, fullRate)
	return err
}

// enlarges reports that a guide can make larger images of the base's own.
func (d *draft) enlarges() bool {
	return d.Method != methodLoDA && d.base.Resizable() && guide.Fits(&phase.Run{Base: d.base, Classes: d.found.Classes, Attributes: d.found.Attributes.Schema()})
}

// withGuide gives most of ε and of the time to the guide, which adds most (docs/results). It returns
// the most noise that the network is trained for.
func withGuide(r *phase.Run) (maxNoise float64) {
	s := r.Spec
	s.Mixture, s.Guide = &config.Mixture{Format: config.LayoutFormat, Share: 0.45, Noise: 0.4}, config.DefaultGuide()
	// The larger ε is, the more nearly shares add up.
	scaleShares(s, math.Pow(10/min(max(s.Privacy.Epsilon, 10), 400), 0.1))
	if s.Guide.Format = config.LayoutFormat; len(r.Attributes) > 0 || joint.SuitsPixels(r) {
		s.Mixture.Format, s.Guide.Format = config.TokenFormat, config.TokenFormat
	}
	s.Finetune.Batch, s.Finetune.Steps, s.Finetune.EMA = 96, 24, 0.7
	s.Evaluate.Epochs, s.Evaluate.AugmentSkip = 20, 0.5 // as many steps as without a guide, on fewer images
	s.Sample = config.Sample{Images: 20_000, Sampler: "ddpm", Steps: 1}
	return s.Mixture.Noise * maxContrast
}

// recommendTargets gives each image of a run with an encoder a target of its own, where the noise allows that.
func recommendTargets(s *config.RunSpec, classes []string) {
	r := &phase.Run{Spec: s, Classes: classes, Attributes: s.Data.Attributes.Schema()}
	if !joint.Suits(r) {
		return
	}
	if s.Mixture.Format, s.Guide.Format = config.TokenFormat, config.TokenFormat; len(r.Attributes) == 0 { // the labels' effects need the guide's share
		favourMixture(r)
	}
}

// favourMixture moves ε from the guide to a mixture of targets. A component has far fewer units than a class, so its noise
// shows long after the guide's has stopped mattering. Gaussian mechanisms compose about as the squares of their shares add.
func favourMixture(r *phase.Run) {
	const (
		neededSignal = 3000 // a class's units times the guide's ε
		leastKept    = 0.64 // of the guide's share
	)
	s := r.Spec
	total, classSignal := math.Hypot(s.Mixture.Share, s.Guide.Share), float64(s.Nominal())*s.Privacy.Epsilon/float64(len(r.Classes))
	rest := func(share float64) float64 { return math.Sqrt(total*total - share*share) }
	leastGuide := min(max(neededSignal/classSignal, leastKept*s.Guide.Share), s.Guide.Share)
	s.Mixture.Share = min(s.Mixture.Share*joint.Shortfall(r), rest(leastGuide))
	s.Guide.Share = rest(s.Mixture.Share)
	scaleShares(s, 1)
}

// maxContrast is that of an image from -1 to 1.
const maxContrast = 0.7

func scaleShares(s *config.RunSpec, scale float64) {
	s.Mixture.Share, s.Guide.Share = math.Round(100*scale*s.Mixture.Share)/100, math.Round(100*scale*s.Guide.Share)/100
}

// withoutGuide is for latents and for very many classes. The mixture and the network then make the textures.
func withoutGuide(r *phase.Run) (maxNoise float64) {
	const maxSpread = 1.0 / 3 // of a component, for a signal of 1
	s := r.Spec
	s.Mixture = config.DefaultMixture()
	if format3.Components(r) >= manyComponents {
		s.Mixture.Noise /= 2
	}
	s.Finetune.Batch, s.Finetune.Steps, s.Finetune.EMA = 512, 100, 0.9
	s.Sample = config.Sample{Images: 50_000, Sampler: "ddpm", Steps: 3}
	return s.Mixture.Noise * maxSpread
}

const (
	// manyComponents for a class leave the network less to correct, and more detail to lose.
	manyComponents = 8
	// fullRate is the learning rate of a run whose signal-to-noise ratio is fullSignal or more.
	fullRate, fullSignal = 0.03, 5000
)

// diffusionTime is the time at which an image has so much noise.
func diffusionTime(r *phase.Run, maxNoise float64) (float64, error) {
	if r.Base.Codec().Replicate {
		maxNoise *= math.Sqrt(3) // it averages out over the channels
	}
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
	f.LearningRate, f.FinalLearningRate = rate, math.Round(rate*1e6)/1e7
}
