package score

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/segmenter"
)

// learner keeps the released sums. Its state names the classifier, because workers know
// their parameters by the state's hash.
type learner struct {
	mechanism  plan.Mechanism
	run        *phase.Run
	classifier []byte            // with the other phase.Models
	hash       [sha256.Size]byte // of the classifier
	noised     []int32           // [step][coordinate]; zero until it is released
}

func (p *score) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	return &learner{mechanism: m, run: p.run, classifier: c.Classifier, hash: sha256.Sum256(c.Classifier), noised: make([]int32, m.Steps*m.Dim)}, nil
}

func (l *learner) Apply(step uint64, noised []int32) error {
	if len(noised) != l.mechanism.Dim {
		return fmt.Errorf("a released count has %d coordinates, not %d", len(noised), l.mechanism.Dim)
	}
	copy(l.noised[int(step)*len(noised):], noised)
	return nil
}

func (l *learner) Parameters() []byte { return l.classifier }

func (l *learner) MarshalState() ([]byte, error) {
	counts := make([]byte, binary.Size(l.noised))
	_, err := binary.Encode(counts, binary.LittleEndian, l.noised)
	return slices.Concat(l.hash[:], counts), err
}

func (l *learner) UnmarshalState(state []byte) error {
	if size := len(l.hash) + binary.Size(l.noised); len(state) != size {
		return fmt.Errorf("the checkpoint of the score has %d bytes, not %d", len(state), size)
	}
	_, err := binary.Decode(state[copy(l.hash[:], state):], binary.LittleEndian, l.noised)
	return err
}

func (l *learner) Save(out *phase.Output) error {
	if l.run.ScoresCurves() {
		curves, err := l.curves()
		if err != nil {
			return err
		}
		if err := out.Folder.WriteJSON(curvesFile, curves); err != nil {
			return err
		}
	}
	if l.run.ScoresProbe() {
		rows, err := l.labels()
		if err != nil {
			return err
		}
		if err := out.Folder.WriteJSON(labelsFile, rows); err != nil {
			return err
		}
	}
	if !l.run.Regions.Empty() {
		if err := out.Folder.WriteJSON(regionsFile, l.segmentation()); err != nil {
			return err
		}
	}
	return out.Folder.WriteJSON(file, l.score())
}

// labels is nil without a release.
func (l *learner) labels() (section.Labels, error) {
	models, err := l.run.ModelsOf(l.classifier)
	if err != nil {
		return nil, err
	}
	probe, err := labelprobe.For(l.run).Open(models.Probe)
	_, extension, sigma := l.released()
	if err != nil || extension == nil {
		return nil, err
	}
	return probe.Estimate(extension[linearDim(l.run):][:probe.Dim()], labelsNorm, sigma), nil
}

// segmentation is nil without a release.
func (l *learner) segmentation() *section.Segmentation {
	_, extension, sigma := l.released()
	if extension == nil {
		return nil
	}
	spec := segmenter.For(l.run)
	return spec.Estimate(extension[linearDim(l.run)+probeDim(l.run):][:spec.Dim()], sigma)
}

// score is nil without a release, or without a class.
func (l *learner) score() *section.Score {
	counts, extension, sigma := l.released()
	if len(counts) == 0 {
		return nil
	}
	s := estimate(counts, sigma, l.run.Classes)
	addSampling(s)
	if models, _ := l.run.ModelsOf(l.classifier); len(models.Linear) > 0 { // the workers have read them
		s.Private = estimate(extension[:linearDim(l.run)], sigma, l.run.Classes)
		addSampling(s.Private)
	}
	return s
}

// released is the mean of the releases, in the parts of the class and of all else, and its noise. Both parts are nil if
// the phase ended before its first release.
func (l *learner) released() (counts, extension []float64, sigma float64) {
	releases := slices.DeleteFunc(slices.Collect(slices.Chunk(l.noised, l.mechanism.Dim)), func(noised []int32) bool {
		return !slices.ContainsFunc(noised, func(v int32) bool { return v != 0 })
	})
	if len(releases) == 0 {
		return nil, nil, 0
	}
	mean, steps := make([]float64, l.mechanism.Dim), float64(len(releases))
	for _, noised := range releases {
		for i, v := range noised {
			count := int64(v)
			if count < -plan.NoiseTail*l.mechanism.SigmaInt { // it has wrapped, on a grid without headroom
				count += 1 << 32
			}
			mean[i] += float64(count) * l.mechanism.GridUnit() / steps
		}
	}
	n := len(mean) - extensionDim(l.run)
	return mean[:n], mean[n:], remainingNoise(l.run) * phase.Sigma(l.mechanism) / math.Sqrt(steps)
}
