package classifier

import "testing"

// doubted are images whose labels are all wrong, and whose probabilities are right.
type doubted struct{ *bars }

func (d doubted) Label(i int) int { return (d.bars.Label(i) + 1) % barClasses }

func (d doubted) Probabilities(i int) []float32 {
	p := []float32{0.1, 0.1, 0.1}
	p[d.bars.Label(i)] = 0.8
	return p
}

func TestProbabilitiesTeachMoreThanLabels(t *testing.T) {
	images, fresh := makeBars(240, 1, 8, 1), makeBars(99, 1, 8, 2)
	if got := Accuracy(fresh, predict(t, train(t, doubted{images}, quick(2)), fresh)); got < 0.95 {
		t.Errorf("accuracy %v by the probabilities", got)
	}
}
