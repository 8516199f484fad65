package score

import (
	"context"
	"errors"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/segmenter"
	"github.com/dploda/dploda/internal/phase/task"
)

// extended adds the direct classifier's counts, the histograms of a unit's attributes and the overlaps of its regions to its vector, before that is clipped.
type extended struct {
	*task.Score
	run      *phase.Run
	worker   *phase.Worker
	classDim int

	linear    task.Predictor
	answers   map[int]task.Answer // of linear, by image; empty between steps
	probe     *labelprobe.Probe
	segmenter *segmenter.Segmenter
	overlaps  map[uint32][]float32 // by image, those of its whole unit; empty between steps
}

func (p *score) extend(counts *task.Score, w *phase.Worker) *extended {
	t := &extended{Score: counts, run: p.run, worker: w, classDim: p.classDim, overlaps: map[uint32][]float32{}}
	t.Extension = t
	return t
}

func (t *extended) SetParameters(parameters []byte) error {
	m, err := t.run.ModelsOf(parameters)
	if err == nil && len(m.Linear) > 0 {
		t.linear, err = linearmodel.Opener{Encoder: t.run.Encoder}.Open(m.Linear, t.Device, t.Threads)
	}
	if err == nil && m.Probe != nil {
		t.probe, err = labelprobe.For(t.run).Open(m.Probe)
	}
	if err == nil && m.Segmenter != nil {
		t.segmenter, err = segmenter.For(t.run).Open(m.Segmenter, t.Threads)
	}
	if err != nil || t.classDim == 0 {
		return err
	}
	return t.Score.SetParameters(m.Classifier)
}

// Drop implements worker.Dropper.
func (t *extended) Drop() {
	t.segmenter, t.linear = nil, nil
	t.Score.Drop()
}

// Extend gives each image the overlaps of its unit, whose vector is the mean over its images.
func (t *extended) Extend(dst []float32, i int) {
	if t.linear != nil {
		task.Count(dst[t.classDim:], t.Data.Label(i), t.answers[i])
	}
	overlaps := t.overlaps[uint32(i)]
	histograms := dst[t.classDim+linearDim(t.run) : len(dst)-len(overlaps)]
	if t.probe != nil {
		t.probe.Add(histograms, labelsNorm, t.Data.Image(i), t.Data.Label(i), t.worker.Attributes(i))
	}
	for j, v := range overlaps {
		dst[len(dst)-len(overlaps)+j] += v
	}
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
	if t.classDim > 0 {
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
