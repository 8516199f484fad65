package dpsgd

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// history holds the Stats of each step, nil where they are unknown. It is not part of the learner's
// state: checkpoints carry it beside that, so that a replica that missed steps draws the same curve.
type history []*Stats

// historyLine is a step of a history in a checkpoint.
type historyLine struct {
	Step int `json:"step"`
	Stats
}

// set takes a step in, counted from 1. It may come again, with another sum.
func (h *history) set(step int, t Stats) {
	for len(*h) < step {
		*h = append(*h, nil)
	}
	(*h)[step-1] = &t
}

// StatsAt are those of a step, counted from 1; nil if they are unknown, or l is nil.
func (l *Learner) StatsAt(step int) *Stats {
	if l == nil || step > len(l.history) {
		return nil
	}
	return l.history[step-1]
}

func (h history) encode() ([]byte, error) {
	var b bytes.Buffer
	lines := json.NewEncoder(&b)
	for i, t := range h {
		if t == nil {
			continue
		}
		if err := lines.Encode(historyLine{i + 1, *t}); err != nil {
			return nil, fmt.Errorf("the training curve at step %d: %w", i+1, err)
		}
	}
	return b.Bytes(), nil
}

// decode takes in what encode wrote of a phase of so many steps.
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
