package classifier

import (
	"errors"
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/format/floatbits"
)

// After one step, Adam's first moment is a tenth of the gradient.
func TestLabelSmoothingKeepsGradientsNormal(t *testing.T) {
	images := makeBars(16, 1, 8, 1)
	clear(images.labels)
	for smoothing, wantSubnormal := range map[float64]bool{0: true, 1e-9: false} {
		c := quick(1)
		c.LabelSmoothing = smoothing
		tr, err := newTrainer(cpu.New(), images, c)
		if err != nil {
			t.Fatal(err)
		}
		weights := tr.net.initial(tr.draws)
		weights[len(weights)-barClasses] = 100 // the bias of class 0, which is then certain
		tr.State.Weights = floatbits.Append(nil, weights)
		err = tr.epoch(t.Context())
		if err := errors.Join(err, tr.adam.UnmarshalState(tr.State.Adam)); err != nil {
			t.Fatal(err)
		}
		first, _ := tr.adam.Moments()
		if got := slices.ContainsFunc(first, func(v float32) bool { return v != 0 && math.Abs(float64(v)) < 0x1p-126 }); got != wantSubnormal {
			t.Errorf("with a smoothing of %g, subnormal gradients: %t", smoothing, got)
		}
	}
}
