package pretrained

import (
	"testing"

	"github.com/dploda/dploda/model/denoiser"
	"github.com/dploda/dploda/model/unet"
)

// A base made elsewhere has no row for "no label": the mean class stands for it.
func TestNoLabelOfABaseMadeElsewhere(t *testing.T) {
	b, err := Load(smallBase(t))
	if err != nil {
		t.Fatal(err)
	}
	b.Traits.NoLabelRow = false
	table, width := b.Tensor(denoiser.ClassEmbedding+".weight"), b.Config.(unet.Config).TimeDim()
	var want float32
	for i := 0; i < len(table); i += width {
		want += table[i] / 4
	}
	if got := b.noLabel(width)[0]; got != want {
		t.Errorf("the mean row begins with %v, want %v", got, want)
	}
}
