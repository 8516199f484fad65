package draft

import (
	"errors"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
)

// methodDirect trains a classifier on the private images, and draws none.
const methodDirect = "direct"

// checkDirect refuses the options that are about synthetic images.
func (o Options) checkDirect() error {
	if o.Method == methodDirect && (o.Base != "" || o.Hours > 0 || o.Gradients > 0 || o.Proposal) {
		return errors.New("--method direct trains a classifier at one site, and takes none of --base, --hours and --gradients")
	}
	return nil
}

// makeDirectLinear replaces the classifier of textures by one of the encoder's features.
func (d *draft) makeDirectLinear() {
	s := &d.settings
	s.Direct = &config.Direct{Kind: config.DirectLinear, Image: s.Direct.Image, Encoder: d.encoder.name}
	s.Finetune.Batch, s.Finetune.Steps, s.EncoderFolder = min(phase.UsualBatch, s.Nominal()), linearSteps, d.encoder.folder
	d.tuned = s.Clone()
	d.notes = append(d.notes, problem.UsesEncoder.Errorf("the classifier uses DINOv2 (%s), which must not have been trained on your images", d.encoder.description))
}

// chooseDirect sets the guide's classifier, at the shape that synthetic images would have. The values are those of the
// trials in internal/method/guide/direct.go.
func (d *draft) chooseDirect() error {
	const batch, steps = 2048, 200
	if len(d.classes()) < 2 || d.found.Attributes != nil || !d.guided() {
		return terminal.Usage(terminal.Public(errors.New("--method direct needs one label for each image, of 2 to 500 classes")))
	}
	s := &d.settings
	s.ResetTraining()
	s.Direct = &config.Direct{Kind: config.DirectGuide, Image: d.base.Traits.Image[:]}
	s.Finetune.Batch, s.Finetune.Steps = max(1, min(batch, s.Nominal())), steps
	d.tuned = s.Clone()
	return nil
}
