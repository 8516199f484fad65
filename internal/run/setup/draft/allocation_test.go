package draft

import (
	"testing"

	"github.com/dploda/dploda/internal/inputs/config"
)

// twoCores are roughly the costs at 32 pixels.
var twoCores = map[chain]cost{
	{}:            {0.01, 1e-6, 4e-7, 1e-6, 1e-6, 0},
	{true, false}: {0.1, 1e-6, 4e-7, 1e-6, 6e-5, 16},
	{false, true}: {0.05, 4e-5, 9e-5, 1e-6, 1e-6, 0},
}

func TestMoreHoursNeverBuyLess(t *testing.T) {
	t.Parallel()
	for full := range twoCores {
		for _, most := range []int{1200, 5000, 80_000} {
			order := priorities(allocation{images: min(usualImages, most), gradients: 2304}, full, full != chain{}, 12, func(n int) int { return min(n, most) })
			if a, ok := allocate(0.01, order, twoCores); ok {
				t.Errorf("the fixed time alone buys %+v", a)
			}
			var last allocation
			for hours := 0.012; hours < 1e4; hours *= 1.02 {
				a, ok := allocate(hours, order, twoCores)
				falls := a.images < last.images && a.encoder == last.encoder || a.encoderSteps < last.encoderSteps || a.gradients < last.gradients || last.layouts && !a.layouts
				takes := twoCores[a.chain].hours(a)
				if !ok || falls || takes > hours || a != last && takes < 0.9*hours && last.images > 0 {
					t.Fatalf("%.3f hours buy %+v, which takes %.3f; fewer bought %+v", hours, a, takes, last)
				}
				last = a
			}
			if last.chain != full || last != order[len(order)-1] {
				t.Errorf("ample time buys %+v of %+v", last, full)
			}
		}
	}
}

func TestFewerEncoderStepsBuyMoreImages(t *testing.T) {
	t.Parallel()
	costs := map[chain]cost{{encoder: true}: {steering: 1.0 / 1390, encoderSteps: 16}}
	for steps, images := range map[int]int{16: 1300, 12: 1800} {
		order := priorities(allocation{images: usualImages}, chain{encoder: true}, true, steps, func(n int) int { return n })
		if a, _ := allocate(1, order, costs); a.encoderSteps != steps || a.images != images {
			t.Errorf("from %d steps, an hour buys %+v", steps, a)
		}
	}
}

func TestTrainingGrowsWithItsGradients(t *testing.T) {
	t.Parallel()
	for _, units := range []int{2, 150, 9000} {
		usual, last := config.Finetune{Batch: max(min(96, units/3), 1), Steps: 24, Copies: 1}, config.Finetune{}
		for gradients := gradientsOf(usual) / 10; gradients < 1e8; gradients += gradients/10 + 1 {
			f := scaleTraining(usual, gradients, units, maxSteps)
			if n := gradientsOf(f); n > gradients || 2*n < gradients && f.Copies < maxCopies || f.Steps < last.Steps || f.Batch < last.Batch || f.Copies < last.Copies {
				t.Fatalf("%d gradients of %d units: %+v after %+v", gradients, units, f, last)
			}
			last = f
		}
		if last.Steps != maxSteps || last.Batch != max(units/3, 1) || last.Copies != maxCopies {
			t.Errorf("%d units end at %+v", units, last)
		}
	}
}
