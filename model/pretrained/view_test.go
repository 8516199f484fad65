package pretrained

import (
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
)

func TestABaseForOtherImages(t *testing.T) {
	base, err := Load(General)
	if err != nil {
		t.Fatal(err)
	}
	view, err := base.For([]int{1, 28, 64})
	if err != nil {
		t.Fatal(err)
	}
	if c := view.Codec(); c.Image != (device.Shape{C: 1, H: 28, W: 64}) || c.Grid() != (device.Shape{C: 3, H: 28, W: 64}) || view.check(General) != nil {
		t.Errorf("images of %v become %v: %v", c.Image, c.Grid(), view.check(General))
	}
	if hash, err := view.Base.Hash(); hash != base.Hash || err != nil {
		t.Errorf("an adapter would name the base %s (%v), whose files have %s", hash, err, base.Hash)
	}
	if base.Layout().Width != 32 || base.Codec().Replicate {
		t.Error("the base itself has changed")
	}
	if _, err := base.For([]int{3, 30, 32}); err == nil || !strings.Contains(err.Error(), "multiples of 4") {
		t.Errorf("a side of 30: %v", err)
	}
	if base, err = Load(Small); err != nil {
		t.Fatal(err)
	}
	if view, err = base.For([]int{1, 16, 32}); err != nil || view.check(Small) != nil {
		t.Errorf("a base with a prototype channel does not take another size: %v", err)
	}
	tied := *base
	tied.Public = new(PublicImages)
	if _, err := tied.For([]int{1, 32, 32}); err == nil || !strings.Contains(err.Error(), "1x28x28 only") {
		t.Errorf("a base with public images: %v", err)
	}
}
