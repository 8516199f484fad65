package classifier

import (
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/draws"
)

// fineStripes are one pixel wide, and run across or down by their class: halved, both are plain grey.
func fineStripes(t *testing.T, n, side int, seed uint64) *dataset.Memory {
	s := draws.New(draws.SeedKey(seed, "stripes")).Stream(0, 0, draws.Noise)
	pixels, labels := make([]uint8, n*side*side), make([]uint16, n)
	for i := range pixels {
		class := i / (side * side) % 2
		labels[i/(side*side)] = uint16(class)
		pixels[i] = uint8(100*([2]int{i, i / side}[class]%2) + s.Intn(100))
	}
	d, err := dataset.NewMemory(1, side, side, []string{"down", "across"}, pixels, labels)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestLargeImagesAreJudgedByTheirFineDetail(t *testing.T) {
	c := DefaultConfig(2, 1)
	c.Epochs, c.Batch, c.Augment = 6, 16, augment.Affine{}
	trained, err := Train(t.Context(), choice.Current(), fineStripes(t, 32, 66, 1), c)
	if err != nil {
		t.Fatal(err)
	}
	test := fineStripes(t, 16, 66, 2)
	if predicted, err := trained.Predict(t.Context(), test); err != nil || Accuracy(test, predicted) < 1 {
		t.Errorf("predicted %v, %v", predicted, err)
	}
	for _, network := range Networks {
		for _, shape := range []device.Shape{{C: 3, H: 512, W: 512}, {C: 1, H: 8, W: 512}, {C: 1, H: 65, W: 23}} {
			if _, err := newNet(network, shape, 2); err != nil {
				t.Errorf("%s on %v: %v", network, shape, err)
			}
		}
	}
}
