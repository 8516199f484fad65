package score

import (
	"context"
	"errors"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/roc"
	"github.com/dploda/dploda/internal/phase/segmenter"
	"github.com/dploda/dploda/internal/phase/task"
)

// extended adds the direct classifier's counts and histograms, the histograms of a unit's attributes and the overlaps of its regions to its vector, before that is clipped.
type extended struct {
	*task.Score
	run      *phase.Run
	worker   *phase.Worker
	classDim int
	curves   roc.Histograms

	linear    task.Predictor
	answers   map[int]task.Answer // of linear, by image; empty between steps
	probe     *labelprobe.Probe
	segmenter *segmenter.Segmenter
	overlaps  map[uint32][]float32 // by image, those of its whole unit; empty between steps
}

func (p *score) extend(counts *task.Score, w *phase.Worker) *extended {
	t := &extended{Score: counts, run: p.run, worker: w, classDim: p.classDim, curves: histogramsOf(p.run), overlaps: map[uint32][]float32{}}
	t.Extension = t
	return t
}

func (t *extended) SetParameters(parameters []byte) error {
	m, err := t.run.ModelsOf(parameters)
	if file := t.run.LinearOf(m); err == nil && len(file) > 0 {
		t.linear, err = linearmodel.Opener{Encoder: t.run.Encoder}.Open(file, t.Device, t.Threads)
	}
	if err == nil && m.Probe != nil {
		t.probe, err = labelprobe.For(t.run).Open(m.Probe)
	}
	if err == nil && m.Segmenter != nil {
		t.segmenter, err = segmenter.For(t.run).Open(m.Segmenter, t.Threads)
	}
	if err != nil || !t.hasOtherClassifier() {
		return err
	}
	return t.Score.SetParameters(m.Classifier)
}

// hasOtherClassifier reports whether the class's counts are of another classifier than linear.
func (t *extended) hasOtherClassifier() bool { return t.classDim > 0 && !t.run.Spec.Direct.IsLinear() }

// Drop implements worker.Dropper.
func (t *extended) Drop() {
	t.segmenter, t.linear = nil, nil
	t.Score.Drop()
}

// Extend gives each image the overlaps of its unit, whose vector is the mean over its images.
func (t *extended) Extend(dst []float32, i int) {
	if t.linear != nil {
		t.addAnswer(dst, i)
	}
	dst = dst[:len(dst)-t.curves.Dim()]
	overlaps := t.overlaps[uint32(i)]
	histograms := dst[t.classDim+linearDim(t.run) : len(dst)-len(overlaps)]
	if t.probe != nil {
		t.probe.Add(histograms, labelsNorm, t.Data.Image(i), t.Data.Label(i), t.worker.Attributes(i))
	}
	for j, v := range overlaps {
		dst[len(dst)-len(overlaps)+j] += v
	}
}

// addAnswer counts what linear says of an image's study.
func (t *extended) addAnswer(dst []float32, i int) {
	answer := t.answers[i]
	class := t.Data.Label(i)
	var truth attributes.Row
	if len(t.run.Classes) > 1 {
		truth = attributes.Row{int16(class)}
		if t.hasOtherClassifier() {
			task.Count(dst[t.classDim:], class, answer)
		} else {
			task.Count(dst, class, answer)
		}
	}
	truth = append(truth, t.worker.Row(i)...)
	t.curves.Add(dst[len(dst)-t.curves.Dim():], answer.Weight, answer.Probabilities, truth)
}

func (t *extended) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	defer t.forget()
	err := t.segment(ctx, ids)
	if err == nil && t.linear != nil {
		t.answers, err = t.Answers(ctx, t.linear, ids)
	}
	if err != nil {
		return err
	}
	if t.hasOtherClassifier() {
		return t.Score.Accumulate(ctx, step, key, ids, sum)
	}
	return task.Blocks{Mechanism: t.Mechanism, Units: t.Units, Threads: t.Threads, Contribute: func(dst *clip.Vector, i int) {
		t.Extend(dst.Block(0, dst.Len()), i)
	}}.Accumulate(ctx, step, key, ids, sum)
}

// segment finds the overlaps of these units.
func (t *extended) segment(ctx context.Context, ids []uint32) error {
	if t.segmenter == nil {
		return nil
	}
	units := make([][]uint32, len(ids))
	for i, id := range ids {
		if int(id) >= t.Units.Len() {
			return errors.New("a unit is not among those that are scored")
		}
		units[i] = t.Units.Images(int(id))
	}
	vectors, err := t.segmenter.Vectors(ctx, t.Data, t.worker.Annotation, units)
	for i, v := range vectors {
		for _, image := range units[i] {
			t.overlaps[image] = v
		}
	}
	return err
}

// forget leaves nothing un-noised.
func (t *extended) forget() {
	for _, v := range t.overlaps {
		clear(v)
	}
	clear(t.overlaps)
	task.Forget(t.answers)
}
