package runner

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/evaluate/labelprobe"
	"github.com/dploda/dploda/internal/evaluate/segmenter"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/report/metrics"
	"github.com/dploda/dploda/internal/sites/keystore"
	"github.com/dploda/dploda/internal/statedir"
	"github.com/dploda/dploda/internal/storage/rundir"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
)

// finetuneStage takes the run through its private phases and saves what they
// released.
func (r *run) finetuneStage(ctx context.Context) error {
	const sinceAbsent = 2 // the task.Version since which absentShare counts
	if dpsgd.AbsentShare(r.Spec.Finetune) > 0 && r.identity.Contributions < sinceAbsent {
		return errors.New("this run adapts its clipping norm and was begun by another version of dploda, which counts clipped gradients in another way: go on with that version, or begin a new run with another --out")
	}
	if err := r.keepVersion(); err != nil {
		return err
	}
	if err := r.checkUnits(); err != nil {
		return err
	}
	if r.Network != nil {
		r.obs.Stage("probe: two noiseless steps on public random images")
		if err := r.probe(ctx); err != nil {
			return err
		}
	}
	if err := r.encodeImages(ctx); err != nil {
		return err
	}
	return r.privateStage(ctx, rundir.StageFinetune, nil)
}

// privateStage takes phases to their end and saves what they released: with the file of a
// classifier those on the held-out units, else all others.
func (r *run) privateStage(ctx context.Context, stage string, classifier []byte) error {
	phases, learners, err := r.coordinated(classifier)
	if err != nil {
		return err
	}
	c, err := r.coordinate(ctx)
	if err != nil {
		return err
	}
	if err := r.takePhases(ctx, c, phases, learners); err != nil {
		return err
	}
	if err := r.save(ctx, learners); err != nil {
		return err
	}
	return r.endPhases(c, stage)
}

// save writes the learners' results.
func (r *run) save(ctx context.Context, learners []phase.Learner) error {
	out := &phase.Output{Context: ctx, Folder: r.folder, Recipe: r.recipe(), Device: r.drawnOn()}
	for _, l := range learners {
		if err := l.Save(out); err != nil {
			return err
		}
	}
	return nil
}

// coordinate starts the workers and opens the ledger, unless that is done. One coordinator takes
// all private phases of a process: workers ignore a second one's generations as old ones.
func (r *run) coordinate(ctx context.Context) (*coordinator.Coordinator, error) {
	if r.leading != nil {
		return r.leading, nil
	}
	workers, err := r.startWorkers(ctx)
	if err != nil {
		return nil, err
	}
	c, err := r.openCoordinator(ctx, workers.Provide)
	r.leading = c
	return c, err
}

// closeCoordinator closes what coordinate has opened, if anything.
func (r *run) closeCoordinator() {
	if r.leading != nil {
		r.leading.Close()
		r.leading = nil
	}
	if r.relay != nil {
		r.relay.Close()
	}
}

// takePhases takes private phases to their end, each with its learner.
func (r *run) takePhases(ctx context.Context, c *coordinator.Coordinator, phases []coordinator.Phase, learners []phase.Learner) error {
	lines, err := r.folder.Metrics()
	if err != nil {
		return err
	}
	events, _, err := metrics.OpenEvents(r.folder)
	if err != nil {
		return errors.Join(err, lines.Close())
	}
	descent, _ := phase.Find[*dpsgd.Learner](learners)
	watch := &watcher{run: r, metrics: lines, events: events, learner: descent, coordinator: c}
	for i := 0; i < len(phases) && err == nil; i++ {
		if err = c.Run(ctx, phases[i:i+1], watch.observe); err == nil {
			view, _ := c.Ledger().Run(ledger.RunID(r.identity.RunID))
			err = r.finishShort(view, phases[i].Mechanism.Phase, learners[i])
		}
	}
	watch.end()
	if err == nil {
		last := phases[len(phases)-1].Mechanism
		watch.record(last.Phase, last.Steps)
	}
	return cmp.Or(err, watch.err, lines.Close(), events.Close())
}

// endPhases marks a stage of private phases as done, whose results are in the run folder.
func (r *run) endPhases(c *coordinator.Coordinator, stage string) error {
	if r.opts.Replica == nil {
		if err := r.folder.WriteFile(filepath.Join("private", privacy.LedgerFile), c.Export()); err != nil {
			return err
		}
	}
	if err := r.folder.MarkDone(stage); err != nil {
		return err
	}
	if stage == stageHeldOut || !r.Scored() { // the last one
		c.ResultsKept()
		r.closeCoordinator()
	}
	return nil
}

// coordinated couples a stage's mechanisms with their learners and units.
func (r *run) coordinated(classifier []byte) (phases []coordinator.Phase, _ []phase.Learner, _ error) {
	units, heldOut := r.Split(r.train, r.units)
	if classifier != nil {
		if units = heldOut; r.scored != nil {
			units = r.scored.units
		}
	}
	mechanisms, learners, err := r.Learners(classifier != nil, phase.Coordinator{TestMode: r.opts.TestSeed != nil, Classifier: classifier})
	for i, m := range mechanisms {
		phases = append(phases, coordinator.Phase{Mechanism: m, Examples: units.Len(), Learner: learners[i]})
		if r.opts.intercept != nil {
			phases[i].Learner = r.opts.intercept(m, learners[i])
		}
	}
	return phases, learners, err
}

// openCoordinator opens the site's ledger for this run; a nil fleet serves to
// read a finished run.
func (r *run) openCoordinator(ctx context.Context, f func(term uint64) (fleet.Fleet, error)) (*coordinator.Coordinator, error) {
	state, err := r.stateDir()
	if err != nil {
		return nil, err
	}
	b, err := privacy.Budget(r.Spec.Privacy.Epsilon, r.Spec.Privacy.Delta, r.opts.TestSeed != nil)
	if err != nil {
		return nil, err
	}
	hash, err := hex.DecodeString(r.Spec.Hash())
	if err != nil {
		return nil, err
	}
	var site *coordinator.Store
	if r.opts.Replica != nil {
		site = r.opts.Replica.Store()
	} else if err := statedir.RefuseCopy(state); err != nil {
		return nil, err
	}
	c, err := coordinator.Open(ctx, coordinator.Options{
		StateDir: state, Store: site, Resume: r.folder.Done(rundir.MarkAdmitted), Keep: r.keepIdentity, Fleet: f, Arithmetic: r.arithmetic(), Kinds: r.kindSpeeds(), Retake: r.retake, TestSeed: r.opts.TestSeed,
		Run: coordinator.RunIdentity{
			ID: ledger.RunID(r.identity.RunID), Domain: r.Spec.Privacy.Domain, Public: r.Spec.Data.Public, Unit: r.LedgerUnit(), Adjacency: r.LedgerAdjacency(),
			Spec: ledger.Hash(hash), Budget: b, Phases: r.Mechanisms, Declared: int64(r.Spec.Data.NominalSize),
			Tags: r.tags, Likenesses: r.likenesses, Roster: r.roster,
		},
		Joint:  r.joint(state),
		Logger: r.log, MinWorkers: r.Spec.Workers.Min, CheckpointEvery: r.Spec.CheckpointEvery,
	})
	if err != nil {
		return nil, r.remedyForBudget(err, state)
	}
	err = r.checkLedger(c.Ledger(), state)
	if err == nil && site == nil {
		err = statedir.KeepPlace(state)
	}
	if err == nil && r.Spec.Sites != nil {
		err = keystore.Store{State: state, Sites: r.Spec.Sites}.Destroy() // the ledger has the secret now
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, r.folder.MarkDone(rundir.MarkAdmitted)
}

// checkLedger refuses a ledger that knows of fewer charges than the run has told of: its
// folder was replaced by an older copy. (A replica's may be behind for a moment.)
func (r *run) checkLedger(view ledger.View, state string) error {
	var last metrics.Line
	if err := r.folder.LastMetrics(&last); err != nil || r.opts.Replica != nil {
		return err
	}
	run, _ := view.Run(ledger.RunID(r.identity.RunID))
	for _, p := range run.Phases {
		if p.Mechanism.Phase == last.Phase && p.Charges < last.Charges {
			return fmt.Errorf("the ledger in %s has %d charges of phase %q, and this run has told of %d (metrics.jsonl): it was rolled back, and what was spent since is not known; "+
				"bring back the newest copy of that folder, or restore the ledger from a checkpoint, which counts what was lost", state, p.Charges, last.Phase, last.Charges)
		}
	}
	return nil
}

// ledgerView is what the ledger said when the last private step was done: the copy in the run
// folder, for another run may have the state folder by now. A cluster's job has none, for a
// cluster's ledger has all runs: whoever asks has the cluster export it.
func (r *run) ledgerView(ctx context.Context) (ledger.View, error) {
	if r.opts.Replica != nil {
		c, err := r.openCoordinator(ctx, nil)
		if err != nil {
			return ledger.View{}, err
		}
		defer c.Close()
		return c.Ledger(), nil
	}
	path := r.folder.Private(privacy.LedgerFile)
	events, err := privacy.ReadLedger(path)
	if err != nil {
		return ledger.View{}, err
	}
	view, err := domain.Verify(events)
	if err != nil {
		return view, fmt.Errorf("%s is damaged: %w", path, err)
	}
	return view, nil
}

// The stages of a run that holds units out, and what the first leaves for the report.
const (
	stageClassifier = "classifier"
	stageHeldOut    = "score" // as run folders name it
	trainedFile     = "share/classifier.json"
)

// beyondClass reports that the images have attributes or regions.
func (r *run) beyondClass() bool { return len(r.Attributes) > 0 || !r.Regions.Empty() }

// classless reports that they have nothing else.
func (r *run) classless() bool { return r.beyondClass() && len(r.Classes) == 1 }

func (r *run) scoresClassifier() bool { return r.Scored() && !r.classless() }

// scoredModels are the parameters of the score.
func (r *run) scoredModels() (_ []byte, err error) {
	read := func(wanted bool, name string) (file []byte) {
		if wanted && err == nil {
			file, err = os.ReadFile(r.folder.Share(name))
		}
		return file
	}
	m := phase.Models{Segmenter: read(!r.Regions.Empty(), segmenter.File), Probe: read(len(r.Attributes) > 0, labelprobe.File), Classifier: read(r.scoresClassifier(), results.ClassifierFile)}
	return m.Parameters(), err
}

// heldOutStages take the phases that test the run's classifier on held-out units, if there are any.
// A run with attributes or regions keeps its probe or segmenter in any case, so that the owner can test it.
func (r *run) heldOutStages(ctx context.Context, m *model) error {
	if m != nil && (r.Scored() || r.beyondClass()) {
		if err := r.once(ctx, stageClassifier, func(ctx context.Context) error { return r.classifierStage(ctx, m) }); err != nil {
			return err
		}
	}
	if !r.Scored() || r.folder.Done(stageHeldOut) {
		return nil
	}
	file, err := r.scoredModels()
	if err != nil {
		return err
	}
	return r.privateStage(ctx, stageHeldOut, file)
}

// classifierStage trains the first classifier on the synthetic images and keeps it in share/, so
// that every replica, and a run that goes on, has the same one counted.
func (r *run) classifierStage(ctx context.Context, m *model) error {
	if err := r.loadSamples(ctx, m); err != nil {
		return err
	}
	if err := r.fitLabelProbe(ctx, m); err != nil {
		return err
	}
	if err := r.fitSegmenter(ctx, m); err != nil {
		return err
	}
	if !r.scoresClassifier() {
		return r.folder.MarkDone(stageClassifier)
	}
	trained, err := r.fitClassifier(ctx)
	if err != nil {
		return err
	}
	file, err := classifier.Annotate(trained.File, r.Classes, r.opts.TestSeed != nil)
	if err != nil {
		return err
	}
	if err := r.folder.WriteFile("share/"+results.ClassifierFile, file); err != nil {
		return err
	}
	if err := r.folder.WriteJSON(trainedFile, trained.Report); err != nil {
		return err
	}
	return r.folder.MarkDone(stageClassifier)
}
