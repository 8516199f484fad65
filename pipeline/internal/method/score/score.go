// Package score is the phase that releases a noisy count of the held-out units that the run's
// classifier gets right.
package score

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/network/wire"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/internal/method/direct"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
	"github.com/dploda/dploda/worker/task"
)

// Method registers the phase.
var Method = phase.Method{New: newPhase, Draft: draft, Audit: audited, Attack: audit.Attack{Name: "score", Design: audit.OneByOne}}

// file keeps the count for the report.
const file = "private/score.json"

// maxParameters bounds the classifier, which a worker hands back as text beside its scores.
const maxParameters = wire.MaxWork / 8

type score struct {
	phase.Info
	network classifier.Spec
	run     *phase.Run
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	c := r.Spec.Score
	if c == nil {
		return nil, nil
	}
	p := &score{run: r}
	if r.Classifier != nil {
		p.network = r.Classifier.Spec
	} else {
		p.network = classifier.Spec{Network: classifier.Network(r.Spec.Evaluate.Classifiers[0]), Shape: r.Base.Codec().Image, Classes: len(r.Classes)}
		if n, err := p.network.Parameters(); err != nil || n > maxParameters {
			return nil, cmp.Or(err, fmt.Errorf("score: the first of evaluate.classifiers has %s parameters, and one that is counted at most %s: name %s first, or take smaller images", terminal.Grouped(n), terminal.Grouped(maxParameters), classifier.CNN))
		}
	}
	z, err := r.Calibrate(c.Epsilon, 1+phase.SmallReserve)
	if err != nil {
		return nil, fmt.Errorf("calibrate the noise to score.epsilon %g: %w", c.Epsilon, err)
	}
	m, err := plan.New(plan.Spec{
		Phase: domain.PhaseScore, SampleRate: 1, Nominal: r.Spec.NominalHeldOut(), NoiseMultiplier: z,
		ClipNorm: task.ScoreNorm, Dim: task.ScoreDim, Steps: 1, Reserve: phase.SmallReserve,
	})
	if err != nil {
		return nil, fmt.Errorf("score: %w", err)
	}
	p.Info = phase.Info{Name: "score", Mechanisms: []plan.Mechanism{m}, Epsilon: c.Epsilon, Cheaper: "lower score.epsilon", HoldOut: c.HeldOut}
	return p, nil
}

func (p *score) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	return &task.Score{Mechanism: m, Data: w.Data, Units: w.Units, Spec: p.network, Device: w.Device, Threads: w.Threads}, nil
}

func (p *score) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	l := &learner{mechanism: m, classifier: c.Classifier}
	l.state.Classifier = sha256.Sum256(c.Classifier)
	return l, nil
}

func (p *score) Forecast() phase.Forecast {
	const maxNoise = 10 // points of accuracy, above which a count tells little
	n := p.run.Spec.NominalHeldOut()
	points := 100 * p.Mechanisms[0].NoiseMultiplier() / float64(n)
	text := fmt.Sprintf("the noise of the count on %s held-out %s moves an accuracy by up to %.2g points (one standard deviation)", terminal.Grouped(n), p.run.Counted(), points)
	if points > maxNoise {
		text = "WARNING: " + text + ": raise score.epsilon or score.held_out"
	}
	return phase.Forecast{Notes: []string{text}}
}

func (p *score) Report(_ context.Context, o *phase.Outcome) error {
	if err := o.Folder.ReadJSON(file, &o.Report.Score); err != nil || o.Report.Score == nil {
		return err
	}
	o.Report.Score.Chance = 1 / float64(len(p.run.Classes))
	return nil
}

// learner keeps the one released sum. Its state names the classifier, because workers know
// their parameters by the state's hash.
type learner struct {
	mechanism  plan.Mechanism
	classifier []byte
	state      struct {
		Classifier [sha256.Size]byte
		Noised     [task.ScoreDim]int32
	}
}

func (l *learner) Apply(_ uint64, noised []int32) error {
	if len(noised) != task.ScoreDim {
		return fmt.Errorf("a released count has %d coordinates, not %d", len(noised), task.ScoreDim)
	}
	l.state.Noised = [task.ScoreDim]int32(noised)
	return nil
}

func (l *learner) Parameters() []byte { return l.classifier }

func (l *learner) MarshalState() ([]byte, error) {
	state := make([]byte, binary.Size(l.state))
	_, err := binary.Encode(state, binary.LittleEndian, l.state)
	return state, err
}

func (l *learner) UnmarshalState(state []byte) error {
	if n, err := binary.Decode(state, binary.LittleEndian, &l.state); err != nil || n != len(state) {
		return fmt.Errorf("the checkpoint of the score has %d bytes, not %d", len(state), binary.Size(l.state))
	}
	return nil
}

func (l *learner) Save(out *phase.Output) error {
	unit, noised := l.mechanism.GridUnit(), l.state.Noised
	return out.Folder.WriteJSON(file, results.NewScore(float64(noised[task.ScoreRight])*unit, float64(noised[task.ScoreWrong])*unit, phase.Sigma(l.mechanism)))
}

// draft holds out about 500 units and at most a tenth, if their count then tells something. Public
// images have an exact accuracy.
func draft(r *phase.Run) (string, error) {
	const units, maxError = 500, 0.08
	n := float64(r.Spec.Data.NominalSize)
	c := &config.Score{HeldOut: min(phase.TwoDigitsUp(units/n), 0.1), Epsilon: phase.TwoDigitsUp(min(r.Spec.Privacy.Epsilon/5, 0.5))}
	network := classifier.Spec{Network: classifier.CNN, Shape: r.Base.Codec().Image, Classes: len(r.Classes)}
	if size, err := network.Parameters(); err != nil || size > maxParameters || r.Spec.Data.Public || len(r.Classes) < 2 {
		return "", nil
	}
	if z, err := r.Calibrate(c.Epsilon, 1+phase.SmallReserve); err != nil || z > maxError*c.HeldOut*n {
		return "", nil
	}
	r.Spec.Score = c
	return fmt.Sprintf(`
# Tells you whether the run worked: some images are kept out of training, and a noisy count says
# how many of them a classifier gets right that has seen only the synthetic ones.
score:
  held_out: %g
  epsilon: %g # what the count would cost by itself; beside the rest it costs far less
`, c.HeldOut, c.Epsilon), nil
}

// audited scores an untrained direct classifier.
func audited(r *phase.Run, steps int) error {
	r.Spec.Score = &config.Score{HeldOut: 0.5, Epsilon: 1}
	if err := direct.Method.Audit(r, steps); err != nil {
		return err
	}
	return r.Add(phase.Method{New: newPhase})
}
