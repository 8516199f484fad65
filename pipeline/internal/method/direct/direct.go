// Package direct is the phase that trains a classifier on the private images by DP-SGD, in place
// of a generator.
package direct

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"runtime"

	"github.com/dploda/dploda/audit"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/augment"
	"github.com/dploda/dploda/model/classifier"
	"github.com/dploda/dploda/model/pretrained"
	"github.com/dploda/dploda/model/unet"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/pipeline/internal/phase/dpsgd"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/pipeline/results"
	"github.com/dploda/dploda/worker"
	"github.com/dploda/dploda/worker/task"
)

// Method registers the phase.
var Method = phase.Method{New: newPhase, Audit: audited, Attack: audit.Attack{Name: "direct classifier", Design: audit.FewCanaries}}

// direct implements phase.Trainer.
type direct struct {
	phase.Info
	net *classifier.Direct
	run *phase.Run
}

// newPhase makes the random initial weights the run's base, for report and statement.
func newPhase(r *phase.Run) (phase.Phase, error) {
	c := r.Spec.Direct
	if c == nil {
		return nil, nil
	}
	net, err := classifier.NewDirect(device.Shape{C: c.Image[0], H: c.Image[1], W: c.Image[2]}, len(r.Classes))
	if err != nil {
		return nil, fmt.Errorf("direct: %w", err)
	}
	net.Augment, net.Mirror = augment.Affine{Degrees: c.Degrees, Scale: c.Scale, Shift: c.Shift}, c.Mirror
	start, err := net.Encode(net.Initial(r.Spec.Seed))
	r.Classifier, r.Base = net, &pretrained.Base{
		Base: new(unet.Base), Hash: fmt.Sprintf("%x", sha256.Sum256(start)), Source: "none",
		Traits: pretrained.Traits{Image: [3]int(c.Image), PublicData: "no images: its weights are random"},
	}
	return &direct{run: r, net: net, Info: phase.Info{Name: "direct", Mechanisms: []plan.Mechanism{{Phase: privacy.PhaseDirect, Dim: net.List.Trainable()}}}}, err
}

func (p *direct) List() (*device.OpList, error) { return p.net.List, nil }

func (p *direct) Task(m plan.Mechanism, w *phase.Worker) (worker.Task, error) {
	return dpsgd.NewTask(p.run.Spec, m, w, p.List, func(g *task.Gradient, _ *device.OpList) error {
		g.Feed = p.net.Feed
		return g.Executable.SetTrainable(p.net.Initial(p.run.Spec.Seed))
	})
}

func (p *direct) Learner(m plan.Mechanism, c *phase.Coordinator) (phase.Learner, error) {
	return dpsgd.NewLearner(p.run.Spec.Finetune, m, dpsgd.Model{
		Start: p.net.Initial(p.run.Spec.Seed), Encode: p.net.Encode,
		Save: func(out *phase.Output, weights []float32) error {
			file, err := p.net.Encode(weights)
			if err == nil {
				file, err = classifier.Annotate(file, p.run.Classes, c.TestMode)
			}
			if err == nil {
				_, err = out.Share(results.ClassifierFile, file)
			}
			return err
		},
	})
}

// Report describes the classifier and, for data declared public, tests it on real images.
func (p *direct) Report(ctx context.Context, o *phase.Outcome) error {
	c := &results.Classifier{Name: string(classifier.Tanh), Network: classifier.Tanh.Describe(), Parameters: p.net.List.Trainable()}
	o.Report.Direct, o.Report.Classifiers, o.Report.SyntheticImages, o.Report.BaselineImages = true, []*results.Classifier{c}, 0, 0
	if o.Test == nil {
		return nil
	}
	path := o.Folder.Share(results.ClassifierFile)
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	trained, err := p.net.Open(content, o.Device, runtime.NumCPU())
	if err != nil {
		return fmt.Errorf("%s is damaged: %w", path, err)
	}
	predicted, err := trained.Predict(ctx, o.Test)
	if err != nil {
		return err
	}
	c.Test = results.NewScores(o.Test, predicted, p.run.Classes)
	o.Report.ClassifierAccuracy = &c.Test.Right
	return nil
}

// audited is a classifier of small images, with copies that differ.
func audited(r *phase.Run, steps int) error {
	r.Spec.Direct = &config.Direct{Image: []int{1, 8, 8}, Degrees: 30, Shift: 0.2, Mirror: true}
	f := &r.Spec.Finetune
	f.Steps, f.Copies, f.LearningRate, f.FinalLearningRate = steps, 2, 1e-3, 1e-3
	return r.Add(phase.Method{New: newPhase})
}
