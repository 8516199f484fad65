package evaluate

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
)

// Releases up to 0.3.0 send all images as the phase's parameters, and a whole Training as one
// piece. A cluster does the same while it is being upgraded.

func isWholeTraining(body []byte) bool { return bytes.HasPrefix(body, []byte(`{"set":`)) }

func (t *Task) trainWhole(ctx context.Context, body []byte) (_ []byte, err error) {
	var what Training
	if err := json.Unmarshal(body, &what); err != nil {
		return nil, fmt.Errorf("an evaluation's piece is damaged: %w", err)
	}
	if t.test == nil && t.Run.Spec.Data.Public {
		if t.test, err = t.OpenTest(); err != nil {
			return nil, err
		}
	}
	c, steps := Config(t.Run, 1), 0
	c.Pool, c.Observe = t.pool, func(step, _ int) { steps = step }
	result, err := t.inputs().train(ctx, what, c)
	if err != nil {
		return nil, err
	}
	return json.Marshal(struct {
		*Result
		Steps int `json:"steps"`
	}{result, steps})
}
