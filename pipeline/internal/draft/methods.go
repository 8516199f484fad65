package draft

import (
	"math"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/pipeline/internal/method/mixture"
	"github.com/dploda/dploda/pipeline/internal/method/score"
	"github.com/dploda/dploda/pipeline/internal/phase"
)

// recommend decides which methods a new config combines, and their settings: a mixture whose samples
// the adapters refine, and a score where the units allow one. It fills in r.Spec, which run.yaml.tmpl
// prints, from public values alone: the base, the number of classes, the nominal size and (ε, δ).
// Only the choice of the score's images depends on the units in the folder's test split.
func recommend(r *phase.Run, testUnits int) error {
	s := r.Spec
	s.Mixture = config.DefaultMixture()
	if mixture.Components(r) >= manyComponents {
		s.Mixture.Noise /= 2
	}
	s.Score = score.Recommended(r, testUnits)

	maxTime, err := maxDiffusionTime(r)
	if err != nil {
		return err
	}
	s.Adapter = config.Adapter{Kind: "loda", Rank: 4, Alpha: 4, Targets: []string{"conv"}}
	s.Finetune = config.Finetune{
		Batch: max(1, min(512, s.Nominal()/3)), Steps: 100, Copies: 1, Clip: 1e-3, Beta1: 0.8, EMA: 0.9,
		TimeRange: []float64{0, maxTime}, TimePower: 1.25,
	}
	setLearningRate(&s.Finetune, fullRate)
	s.Sample = config.Sample{Images: 50_000, Sampler: "ddpm", Steps: 3}
	s.Evaluate = config.Evaluate{Epochs: 8, Batch: 32, LearningRate: 2e-3, Replicas: 8}
	return nil
}

const (
	// manyComponents for a class leave the network less to correct, and more detail to lose.
	manyComponents = 8
	// fullRate is the learning rate of a run whose signal-to-noise ratio is fullSignal or more.
	fullRate, fullSignal = 0.03, 5000
)

// maxDiffusionTime is the time of the most noise that a sample of the mixture gets.
func maxDiffusionTime(r *phase.Run) (float64, error) {
	const maxSpread = 1.0 / 3 // of a component, for a signal of 1; wider ones get no more noise
	maxNoise := r.Spec.Mixture.Noise * maxSpread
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
