package draft

import (
	"cmp"
	"errors"

	"github.com/dploda/dploda/dataset"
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

// needsLinear reports whether the run is a direct one that only the linear classifier serves: no other answers for
// studies, or learns several labels.
func (d *draft) needsLinear() bool {
	return d.Method == methodDirect && (d.answerFor() != "" || d.found.Attributes != nil)
}

// answerForImage is the Options.AnswerFor that gives each image its own answer.
const answerForImage = "image"

// answerFor is the config's data.answer_for.
func (d *draft) answerFor() string {
	if d.AnswerFor == answerForImage {
		return ""
	}
	return cmp.Or(d.AnswerFor, d.found.AnswerFor)
}

// checkAnswers refuses studies that the run could not form.
func (d *draft) checkAnswers() error {
	switch given := d.AnswerFor; {
	case given == "" || given == answerForImage:
	case (given == dataset.ForStudy || given == dataset.ForPatient) && d.found.SkipDICOM == nil:
		return problem.NoEffect("answer_for").Errorf("--answer-for %s goes by DICOM tags, which these images lack: say folder, or a pattern of their names such as UNIT_slice*", given)
	case !d.grouped():
		return problem.NoEffect("answer_for").New("images that get one answer must lie in one unit: group them with a flag such as --unit-folder 1 or --unit-tag PatientID")
	}
	return nil
}

// setDirectLinear replaces the classifier of textures by one of the encoder's features.
func (d *draft) setDirectLinear() {
	s := &d.settings
	s.Direct = &config.Direct{Kind: config.DirectLinear, Image: s.Direct.Image, Encoder: d.encoder.name}
	s.Finetune.Batch = min(phase.UsualBatch, s.Nominal())
	s.Finetune.Steps = linearSteps
	s.EncoderFolder = d.encoder.folder
	d.scoreCurves()
	d.tuned = s.Clone()
}

// chooseDirect sets the guide's classifier, at the shape that synthetic images would have. The values are those of the
// trials in internal/method/guide/direct.go.
func (d *draft) chooseDirect() error {
	const batch, steps = 2048, 200
	switch {
	case len(d.classes()) < 2 && d.found.Attributes == nil || !d.guided():
		// The labels may be in a table that the owner has yet to name.
		if err := d.askOfLayout(); err != nil {
			return err
		}
		return terminal.Usage(terminal.Public(errors.New("--method direct needs labels, with at most 500 classes")))
	case d.found.Attributes != nil && !d.mayUseEncoder():
		return terminal.Usage(terminal.Public(errors.New("--method direct needs the pre-trained encoder for several labels or binned numbers: leave out --encoder none")))
	}
	s := &d.settings
	s.ResetTraining()
	s.Direct = &config.Direct{Kind: config.DirectGuide, Image: d.base.Traits.Image[:]}
	s.Finetune.Batch, s.Finetune.Steps = max(1, min(batch, s.Nominal())), steps
	if d.found.Attributes != nil { // no other kind has a valid config then
		if err := d.requireEncoder(); err != nil {
			return err
		}
		d.setDirectLinear()
	}
	d.tuned = s.Clone()
	return nil
}
