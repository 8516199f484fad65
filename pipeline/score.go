package pipeline

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/account"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/wire"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker/task"
)

// scoreReserve is how often the count may be charged again; see prototypesReserve.
const scoreReserve = 1

// fitScore adds the mechanism of the count where the run has one. Its phase is the last, after
// the classifier is trained, and is paid for with the others.
func (r *resolved) fitScore() error {
	s := r.spec.Score
	if s == nil {
		return nil
	}
	if r.direct == nil {
		// A worker hands the classifier back as text, beside its scores.
		const most = wire.MaxWork / 8
		if n, err := r.scored().Parameters(); err != nil || n > most {
			return cmp.Or(err, fmt.Errorf("score: the first of evaluate.classifiers has %s parameters, and one that is counted at most %s: name %s first, or take smaller images", grouped(n), grouped(most), classifier.CNN))
		}
	}
	z, err := account.Calibrate(s.Epsilon, r.spec.Privacy.Delta, 1, 1+scoreReserve, nil, r.adjacency())
	if err != nil {
		return fmt.Errorf("calibrate the noise to score.epsilon %g: %w", s.Epsilon, err)
	}
	m, err := plan.New(plan.Spec{
		Phase: phaseScore, SampleRate: 1, Nominal: r.spec.NominalHeldOut(), NoiseMultiplier: z,
		ClipNorm: task.ScoreNorm, Dim: task.ScoreDim, Steps: 1, Reserve: scoreReserve,
	})
	if err != nil {
		return fmt.Errorf("score: %w", err)
	}
	r.mechanisms = append(r.mechanisms, m)
	return nil
}

// scoreNotes say before the budget is spent how exact the count will be.
func (r *resolved) scoreNotes() []string {
	if r.spec.Score == nil {
		return nil
	}
	n := r.spec.NominalHeldOut()
	points := 100 * r.mechanism(phaseScore).NoiseMultiplier() / float64(n)
	text := fmt.Sprintf("the noise of the count on %s held-out %ss moves an accuracy by up to %.2g points (one standard deviation)", grouped(n), r.ledgerUnit(), points)
	if points > mostScoreNoise {
		text = "WARNING: " + text + ": raise score.epsilon or score.held_out"
	}
	return []string{text}
}

// mostScoreNoise is the noise, in points of accuracy, above which a count tells little.
const mostScoreNoise = 10

// scored is the network whose accuracy is counted.
func (r *resolved) scored() classifier.Spec {
	if r.direct != nil {
		return r.direct.Spec
	}
	i := r.base.Traits.Image
	return classifier.Spec{Network: classifier.Network(r.spec.Evaluate.Classifiers[0]), Shape: device.Shape{C: i[0], H: i[1], W: i[2]}, Classes: r.classes}
}

func (f *taskFactory) scoreTask() *task.Score {
	return &task.Score{Mechanism: f.mechanism(phaseScore), Data: f.data, Units: f.heldOut, Spec: f.scored(), Device: f.dev, Threads: f.threads}
}

// The stages of a run with a score, and what they leave for the report.
const (
	stageClassifier = "classifier"
	stageScore      = "score"
)

var (
	trainedFile = filepath.Join("share", "classifier.json")
	scoreFile   = filepath.Join("private", "score.json")
)

// scoreStages count what the run's classifier gets right, where the config asks for that.
func (r *run) scoreStages(ctx context.Context, m *model) error {
	if r.spec.Score == nil {
		return nil
	}
	if r.direct == nil {
		if err := r.once(ctx, stageClassifier, func(ctx context.Context) error { return r.classifierStage(ctx, m) }); err != nil {
			return err
		}
	}
	if r.folder.Done(stageScore) {
		return nil
	}
	return r.scoreStage(ctx)
}

// classifierStage trains the first classifier on the synthetic images and keeps it in share/, so
// that every replica, and a run that goes on, has the same one counted.
func (r *run) classifierStage(ctx context.Context, m *model) error {
	if err := r.resample(ctx, m); err != nil {
		return err
	}
	var trained *trainedResult
	e := newEvaluation()
	e.add(training{Set: syntheticImages, First: r.synthetic.Len(), Network: r.spec.Evaluate.Classifiers[0], Score: scoreReport, Keep: true},
		r.synthetic, func(t *trainedResult) { trained = t })
	if err := r.evaluate(ctx, e); err != nil {
		return err
	}
	if err := r.saveClassifier(trained.File); err != nil {
		return err
	}
	if err := r.writeJSON(trainedFile, trained.Report); err != nil {
		return err
	}
	return r.folder.MarkDone(stageClassifier)
}

// scoreStage is the run's last private phase.
func (r *run) scoreStage(ctx context.Context) error {
	file, err := os.ReadFile(r.folder.Share(results.ClassifierFile))
	if err != nil {
		return err
	}
	c, err := r.coordinate(ctx)
	if err != nil {
		return err
	}
	_, heldOut := r.divide(r.train, r.units)
	learner := newScoreLearner(file)
	phase := coordinator.Phase{Mechanism: r.mechanism(phaseScore), Examples: heldOut.Len(), Learner: learner}
	if err := r.takePhases(ctx, c, []coordinator.Phase{phase}, nil); err != nil {
		return err
	}
	if err := r.writeJSON(scoreFile, learner.score(phase.Mechanism)); err != nil {
		return err
	}
	return r.endPhases(c, stageScore)
}

// reportScore adds what the stages of a score have left: the count, and the classifier of
// synthetic images that was counted.
func (r *run) reportScore(report *results.Report) error {
	if r.spec.Score == nil {
		return nil
	}
	if err := r.readJSON(scoreFile, &report.Score); err != nil || r.direct != nil {
		return err
	}
	first := new(results.Classifier)
	report.Classifiers = append(report.Classifiers, first)
	return r.readJSON(trainedFile, first)
}

func (r *run) writeJSON(name string, v any) error {
	content, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return r.folder.WriteFile(name, append(content, '\n'))
}

func (r *run) readJSON(name string, v any) error {
	content, err := os.ReadFile(r.folder.Path(name))
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, v); err != nil {
		return fmt.Errorf("%s is damaged: %w", r.folder.Path(name), err)
	}
	return nil
}

// scoreLearner keeps the one released sum. Its state names the classifier, because workers know
// their parameters by the state's hash.
type scoreLearner struct {
	file  []byte
	state scoreState
}

type scoreState struct {
	Classifier [sha256.Size]byte
	Noised     [task.ScoreDim]int32
}

func newScoreLearner(file []byte) *scoreLearner {
	return &scoreLearner{file: file, state: scoreState{Classifier: sha256.Sum256(file)}}
}

// Apply implements coordinator.Learner.
func (l *scoreLearner) Apply(_ uint64, noised []int32) error {
	if len(noised) != task.ScoreDim {
		return fmt.Errorf("a released count has %d coordinates, not %d", len(noised), task.ScoreDim)
	}
	l.state.Noised = [task.ScoreDim]int32(noised)
	return nil
}

// Parameters implements coordinator.Learner.
func (l *scoreLearner) Parameters() []byte { return l.file }

// MarshalState implements coordinator.Learner.
func (l *scoreLearner) MarshalState() ([]byte, error) {
	var state bytes.Buffer
	err := binary.Write(&state, binary.LittleEndian, l.state)
	return state.Bytes(), err
}

// UnmarshalState implements coordinator.Learner.
func (l *scoreLearner) UnmarshalState(state []byte) error {
	if n, err := binary.Decode(state, binary.LittleEndian, &l.state); err != nil || n != len(state) {
		return fmt.Errorf("the checkpoint of the score has %d bytes, not %d", len(state), binary.Size(l.state))
	}
	return nil
}

// score is the released sum in units.
func (l *scoreLearner) score(m plan.Mechanism) *results.Score {
	unit := m.GridUnit()
	return results.NewScore(float64(l.state.Noised[task.ScoreRight])*unit, float64(l.state.Noised[task.ScoreWrong])*unit, float64(m.SigmaInt)*unit)
}
