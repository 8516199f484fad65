// Package metrics is the lines of a run's metrics.jsonl and what is made of them: the TensorBoard
// event file and the loss curve. They hold released values, settings and smoothed rates only.
package metrics

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/png"
	"io"
	"io/fs"
	"os"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/tfevents"
	"github.com/dploda/dploda/internal/phase/dpsgd"
	"github.com/dploda/dploda/pipeline/results"
)

// Line is one line of metrics.jsonl.
type Line struct {
	Phase     string   `json:"phase"`
	PhaseStep int      `json:"phase_step"`
	Charges   int      `json:"charges"`
	Epsilon   *float64 `json:"epsilon_spent"` // null in test mode
	Workers   int      `json:"workers"`
	dpsgd.Stats
	Rate float64 `json:"images_per_second,omitempty"` // nominal, smoothed; a unit counts as one
}

// Numbered is a line of metrics.jsonl, whole.
type Numbered struct {
	Step uint64 `json:"step"`
	Line
}

// Event is what TensorBoard shows of a step: no rate, for that comes from a clock.
func (m Numbered) Event() tfevents.Event {
	e := tfevents.Event{Step: int64(m.Step)}
	add := func(tag string, v *float64) {
		if v != nil {
			e.Scalars = append(e.Scalars, tfevents.Scalar{Tag: tag, Value: *v})
		}
	}
	add("privacy/epsilon_spent", m.Epsilon)
	if m.Stats != (dpsgd.Stats{}) {
		add("finetune/loss", m.Loss)
		add("finetune/loss_smoothed", m.LossSmoothed)
		add("finetune/clipped", m.Clipped)
		add("finetune/update_norm", &m.UpdateNorm)
		if m.ClipNorm > 0 {
			add("finetune/clip_norm", &m.ClipNorm)
		}
	}
	return e
}

// each calls do for every line of metrics.jsonl, as far as there are any.
func each(path string, do func(Numbered) error) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	for lines := json.NewDecoder(f); ; {
		var m Numbered
		switch err := lines.Decode(&m); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("%s is damaged: a line is no JSON object", path)
		}
		if err := do(m); err != nil {
			return err
		}
	}
}

// OpenEvents opens the event file with all that metrics.jsonl holds, and returns its last step. The
// file is a function of that and of samples.png: whoever opens it writes it from these again.
func OpenEvents(folder *rundir.Folder) (events *tfevents.File, last uint64, err error) {
	return openEvents(folder, folder.Shown(rundir.EventsFile)) // where TensorBoard follows the run
}

func openEvents(folder *rundir.Folder, path string) (*tfevents.File, uint64, error) {
	events, err := tfevents.Open(path)
	if err != nil {
		return nil, 0, rundir.Explain(path, err)
	}
	var last uint64
	err = each(folder.Path("metrics.jsonl"), func(m Numbered) error {
		last = m.Step
		return rundir.Explain(path, events.Append(m.Event()))
	})
	if err != nil {
		events.Close()
		return nil, 0, err
	}
	return events, last, nil
}

// WriteEvents writes the event file that is handed out. It has the synthetic images, if there are any, at the last step.
func WriteEvents(folder *rundir.Folder) error {
	events, last, err := openEvents(folder, folder.Share(rundir.EventsFile))
	if err != nil {
		return err
	}
	content, err := os.ReadFile(folder.Share(results.SamplesFile))
	if errors.Is(err, fs.ErrNotExist) {
		return rundir.Explain(folder.Share(rundir.EventsFile), events.Close())
	}
	if err == nil {
		var size image.Config
		if size, err = png.DecodeConfig(bytes.NewReader(content)); err == nil {
			picture := tfevents.Picture{Tag: "samples", Width: size.Width, Height: size.Height, PNG: content}
			err = events.Append(tfevents.Event{Step: int64(last), Pictures: []tfevents.Picture{picture}})
		}
	}
	return rundir.Explain(folder.Share(rundir.EventsFile), errors.Join(err, events.Close()))
}

// MostWorkers is the largest number of workers that were ready at a step.
func MostWorkers(path string) (most int, err error) {
	err = each(path, func(m Numbered) error {
		most = max(most, m.Workers)
		return nil
	})
	return most, err
}

// Losses are the released ones of a phase, by its steps.
func Losses(path, phase string) (steps, losses, smoothed []float64, err error) {
	err = each(path, func(m Numbered) error {
		if m.Phase == phase && m.Loss != nil && m.LossSmoothed != nil {
			steps, losses, smoothed = append(steps, float64(m.PhaseStep)), append(losses, *m.Loss), append(smoothed, *m.LossSmoothed)
		}
		return nil
	})
	return steps, losses, smoothed, err
}
