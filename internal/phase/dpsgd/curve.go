package dpsgd

import "github.com/dploda/dploda/dp/plan"

// curve is what a person sees of the fine-tuning: values computed from released
// sums alone, their noise included. It is part of the learner's state, so that a
// run that goes on draws the same curve.
type curve struct {
	// updateNorm is the L2 norm of the last released mean gradient.
	updateNorm float64
	// loss and clipped are the released mean loss and share of clipped gradients
	// of the last step, where the mechanism has them. Neither is cut to its range:
	// cutting would bias their means.
	loss, clipped float64
	// lossSum and weight are exponentially weighted sums of the released losses
	// and of ones.
	lossSum, weight float64
	absent          float64 // AbsentShare, not part of the state
}

// curveDecay is the factor by which a step's weight in the smoothed loss falls with each later step.
const curveDecay = 0.9

// add takes in a step's released sum (m.Dim integers) and the norm of its mean
// gradient.
func (c *curve) add(updateNorm float64, noised []int32, m plan.Mechanism) {
	c.updateNorm = updateNorm
	if m.LossDelta > 0 {
		c.loss = float64(noised[m.LossCoordinate()]) * m.LossScale()
		c.lossSum = float64(curveDecay*c.lossSum) + float64((1-curveDecay)*c.loss)
		c.weight = float64(curveDecay*c.weight) + (1 - curveDecay)
	}
	if m.ClipDelta > 0 {
		c.clipped = float64(float64(noised[m.ClipCoordinate()])*m.ClipShareScale()) + c.absent
	}
}

// Stats are computed from the release of one step, its noise included.
type Stats struct {
	// UpdateNorm is the L2 norm of the released mean gradient.
	UpdateNorm float64 `json:"update_norm,omitempty"`
	// Loss and Clipped are the released mean loss and share of clipped gradients; null
	// without a training curve.
	Loss         *float64 `json:"loss,omitempty"`
	LossSmoothed *float64 `json:"loss_smoothed,omitempty"`
	Clipped      *float64 `json:"clipped,omitempty"`
	// ClipNorm is the next step's, with adaptive clipping.
	ClipNorm float64 `json:"clip_norm,omitempty"`
}

// Stats returns the statistics of the last step.
func (l *Learner) Stats() (t Stats) {
	c := l.curve
	t.UpdateNorm = c.updateNorm
	if c.weight > 0 { // a loss was released
		t.Loss, t.LossSmoothed = &c.loss, new(c.lossSum/c.weight)
	}
	if l.mechanism.ClipDelta > 0 && c.updateNorm > 0 { // a step was released
		t.Clipped = &c.clipped
	}
	if l.adaptive != nil {
		t.ClipNorm = l.mechanism.ClipNorm
	}
	return t
}
