package dpsgd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
)

// history holds the Stats of each step, or nil where they are unknown. It is not part of the learner's state.
// Checkpoints carry it in a section of its own, so that a replica that missed steps draws the same curve.
type history struct {
	steps []*Stats
	// encoded caches the JSON of steps[:lines], so that a checkpoint encodes only the new steps.
	encoded []byte
	lines   int
}

// historyLine is a step of a history in a checkpoint.
type historyLine struct {
	Step int `json:"step"`
	Stats
}

// set records a step, counted from 1. A step may be set again, with the Stats of another sum.
func (h *history) set(step int, t Stats) {
	for len(h.steps) < step {
		h.steps = append(h.steps, nil)
	}
	if h.steps[step-1] = &t; step <= h.lines {
		h.encoded, h.lines = nil, 0
	}
}

// StatsAt returns the statistics of a step, counted from 1. It returns nil if they are unknown or l is nil.
func (l *Learner) StatsAt(step int) *Stats {
	if l == nil || step > len(l.history.steps) {
		return nil
	}
	return l.history.steps[step-1]
}

// encode returns bytes that never change afterwards.
func (h *history) encode() ([]byte, error) {
	for ; h.lines < len(h.steps); h.lines++ {
		if t := h.steps[h.lines]; t != nil {
			line, err := json.Marshal(historyLine{h.lines + 1, *t})
			if err != nil {
				return nil, fmt.Errorf("the training curve at step %d: %w", h.lines+1, err)
			}
			h.encoded = append(append(h.encoded, line...), '\n')
		}
	}
	return slices.Clip(h.encoded), nil
}

// decode reads what encode wrote. steps is the length of the phase.
func (h *history) decode(data []byte, steps int) error {
	for lines := json.NewDecoder(bytes.NewReader(data)); lines.More(); {
		var l historyLine
		if err := lines.Decode(&l); err != nil {
			return fmt.Errorf("the training curve in a checkpoint: %w", err)
		}
		if l.Step < 1 || l.Step > steps {
			return fmt.Errorf("the training curve in a checkpoint has a step %d", l.Step)
		}
		h.set(l.Step, l.Stats)
	}
	return nil
}
