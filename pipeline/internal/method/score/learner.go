package score

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/pipeline/internal/labelprobe"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/results"
)

// learner keeps the one released sum. Its state names the classifier, because workers know
// their parameters by the state's hash.
type learner struct {
	mechanism  plan.Mechanism
	classes    []string
	classifier []byte            // after the probe, if there are attributes
	hash       [sha256.Size]byte // of the classifier
	noised     []int32
	labels     labelprobe.Spec
}

func (p *score) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	return &learner{mechanism: m, classes: p.run.Classes, classifier: c.Classifier, hash: sha256.Sum256(c.Classifier), noised: make([]int32, m.Dim), labels: labelprobe.For(p.run)}, nil
}

func (l *learner) Apply(_ uint64, noised []int32) error {
	if len(noised) != len(l.noised) {
		return fmt.Errorf("a released count has %d coordinates, not %d", len(noised), len(l.noised))
	}
	copy(l.noised, noised)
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
	if len(l.labels.Schema) > 0 {
		probe, _, err := l.labels.Cut(l.classifier)
		if err != nil {
			return err
		}
		var rows results.Labels
		if _, histograms := l.released(); histograms != nil {
			rows = probe.Estimate(histograms, labelsNorm, phase.Sigma(l.mechanism))
		}
		if err := out.Folder.WriteJSON(labelsFile, rows); err != nil {
			return err
		}
	}
	return out.Folder.WriteJSON(file, l.score())
}

// score is nil without a release, or without a class.
func (l *learner) score() *results.Score {
	counts, _ := l.released()
	if len(counts) == 0 {
		return nil
	}
	return estimate(counts, phase.Sigma(l.mechanism), l.classes)
}

// released is the parts of the class and of the attributes; nil if the phase ended before its release.
func (l *learner) released() (counts, histograms []float64) {
	if !slices.ContainsFunc(l.noised, func(v int32) bool { return v != 0 }) {
		return nil, nil
	}
	sum := make([]float64, len(l.noised))
	for i, v := range l.noised {
		count := int64(v)
		if count < -plan.NoiseTail*l.mechanism.SigmaInt { // it has wrapped, on a grid without headroom
			count += 1 << 32
		}
		sum[i] = float64(count) * l.mechanism.GridUnit()
	}
	n := len(sum) - l.labels.Dim()
	return sum[:n], sum[n:]
}
