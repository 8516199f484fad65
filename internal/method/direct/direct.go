// Package direct is the phase that trains a classifier on the private images by DP-SGD, in place
// of a generator.
package direct

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/dp/domain"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/internal/phase/section"
	"github.com/dploda/dploda/internal/phase/task"
)

// Method registers the phase.
var Method = phase.Method{New: newPhase, Audit: audited, Attack: phase.Attack{Name: "direct classifier", Design: phase.FewCanaries}}

// direct implements phase.NetworkTrainer.
type direct struct {
	phase.Info
	net *classifier.Direct
	run *phase.Run
}

func newPhase(r *phase.Run) (phase.Phase, error) {
	c := r.Spec.Direct
	if c == nil || c.OnFeatures() {
		return nil, nil
	}
	net, err := classifier.NewDirect(device.Shape{C: c.Image[0], H: c.Image[1], W: c.Image[2]}, len(r.Classes))
	if err != nil {
		return nil, fmt.Errorf("direct: %w", err)
	}
	net.Augment, net.Mirror = augment.Affine{Degrees: c.Degrees, Scale: c.Scale, Shift: c.Shift}, c.Mirror
	start, err := net.Encode(net.Initial(r.Spec.Seed))
	r.Classifier = net
	r.SetDirect(task.Network(net.Spec), start, "its weights are random")
	return &direct{run: r, net: net, Info: phase.Info{Name: "direct", Mechanisms: []plan.Mechanism{{Phase: domain.PhaseDirect, Dim: net.List.Trainable()}}}}, err
}

func (p *direct) List() (*device.OpList, error) { return p.net.List, nil }

func (p *direct) Mechanism(noise float64) (plan.Mechanism, error) {
	return dpsgd.Mechanism(p.Mechanisms[0].Phase, p.run.Spec, p.Mechanisms[0].Dim, noise)
}

func (p *direct) Task(m plan.Mechanism, w *phase.Worker) (phase.Task, error) {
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
				_, err = out.Share(section.ClassifierFile, file)
			}
			return err
		},
	})
}

func (p *direct) Report(ctx context.Context, o *phase.Outcome) (section.Section, error) {
	c := &section.Classifier{Name: string(classifier.Tanh), Network: classifier.Tanh.Describe(), Parameters: p.net.List.Trainable()}
	return p.run.ReportDirect(ctx, o, c)
}

// audited is a classifier of small images, with copies that differ.
func audited(r *phase.Run, steps int) error {
	r.Spec.Direct = &config.Direct{Kind: config.DirectCNN, Image: []int{1, 8, 8}, Degrees: 30, Shift: 0.2, Mirror: true}
	f := &r.Spec.Finetune
	f.Steps, f.Copies, f.LearningRate, f.FinalLearningRate = steps, 2, 1e-3, 1e-3
	return r.Add(phase.Method{New: newPhase})
}
