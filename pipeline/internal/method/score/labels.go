package score

import (
	"context"
	"fmt"
	"math"

	"github.com/dploda/dploda/pipeline/internal/labelprobe"
	"github.com/dploda/dploda/pipeline/internal/phase"
	"github.com/dploda/dploda/worker/task"
)

// labelsFile keeps the attributes' rows for the report.
const labelsFile = "private/score-labels.json"

// labelsNorm is that of the attributes' histograms, which follow the class's counts of norm 1.
const labelsNorm = 1.732

// layout returns the length of the class's counts, and the norm of a unit's whole vector.
func layout(r *phase.Run) (classDim int, norm float64) {
	classDim = task.ScoreDim * (1 + len(r.Classes))
	switch {
	case len(r.Attributes) == 0:
		return classDim, task.ScoreNorm
	case len(r.Classes) == 1:
		return 0, labelsNorm
	}
	return classDim, 2
}

// labelsTask extends a unit's vector by the histograms of its attributes, before it is clipped.
type labelsTask struct {
	*task.Score
	spec     labelprobe.Spec
	probe    *labelprobe.Probe
	worker   *phase.Worker
	classDim int
}

func (p *score) withLabels(counts *task.Score, w *phase.Worker) *labelsTask {
	t := &labelsTask{Score: counts, spec: labelprobe.For(p.run), worker: w, classDim: p.classDim}
	t.Extension = t
	return t
}

func (t *labelsTask) Extend(dst []float32, i int) {
	t.probe.Add(dst[t.classDim:], labelsNorm, t.Data.Image(i), t.Data.Label(i), t.worker.Attributes(i))
}

func (t *labelsTask) SetParameters(parameters []byte) (err error) {
	if t.probe, parameters, err = t.spec.Cut(parameters); err != nil || t.spec.Classes == 1 {
		return err
	}
	return t.Score.SetParameters(parameters)
}

func (t *labelsTask) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	if t.spec.Classes > 1 {
		return t.Score.Accumulate(ctx, step, key, ids, sum)
	}
	return task.Blocks{Mechanism: t.Mechanism, Units: t.Units, Threads: t.Threads, Contribute: func(dst []float32, i int) (from, to int) {
		t.Extend(dst, i)
		return 0, len(dst)
	}}.Accumulate(ctx, step, key, ids, sum)
}

// unitsForALabel is how many must have its rarer value for an AUC of 0.9 to show nine times in ten, if the rarest
// synthetic row has half of all findings.
func unitsForALabel(r *phase.Run, sigma float64) float64 {
	const perSigma, withoutNoise = 7, 8
	return perSigma*sigma/labelsNorm*math.Sqrt(float64((r.Attributes.Indicators()-len(r.Attributes)+1)*len(r.Classes))/2) + withoutNoise
}

func labelsNote(r *phase.Run) string {
	return fmt.Sprintf("to tell that the images carry a label, the score needs roughly %.0f held-out %s with its rarer value, and more if it is faint",
		phase.TwoDigitsUp(unitsForALabel(r, budgetOf(r).sigma(r))), r.Counted())
}
