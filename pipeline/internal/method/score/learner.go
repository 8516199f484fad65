package score

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/results"
)

// learner keeps the one released sum. Its state names the classifier, because workers know
// their parameters by the state's hash.
type learner struct {
	mechanism  plan.Mechanism
	classes    []string
	classifier []byte
	hash       [sha256.Size]byte // of the classifier
	noised     []int32
}

func (p *score) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	return &learner{mechanism: m, classes: p.run.Classes, classifier: c.Classifier, hash: sha256.Sum256(c.Classifier), noised: make([]int32, m.Dim)}, nil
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

func (l *learner) Save(out *phase.Output) error { return out.Folder.WriteJSON(file, l.score()) }

// score is nil if the phase ended before its release.
func (l *learner) score() *results.Score {
	if !slices.ContainsFunc(l.noised, func(v int32) bool { return v != 0 }) {
		return nil
	}
	sum := make([]float64, len(l.noised))
	for i, v := range l.noised {
		count := int64(v)
		if count < -plan.NoiseTail*l.mechanism.SigmaInt { // it has wrapped, on a grid without headroom
			count += 1 << 32
		}
		sum[i] = float64(count) * l.mechanism.GridUnit()
	}
	return estimate(sum, phase.Sigma(l.mechanism), l.classes)
}
