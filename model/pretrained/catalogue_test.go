package pretrained

import (
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/model/denoiser"
)

// Every shipped base is listed, with the figures of its files. So is a published one, where it is at hand.
func TestCatalogueIsTrue(t *testing.T) {
	unlisted := Builtin()
	for _, e := range Catalogue() {
		source := e.Name
		unlisted = slices.DeleteFunc(unlisted, func(name string) bool { return name == e.Name })
		if !IsBuiltin(source) {
			models := os.Getenv("DPLODA_MODELS")
			if models == "" {
				continue
			}
			source = filepath.Join(models, source[strings.LastIndex(source, "/"):])
		}
		base, err := Load(source)
		if err != nil {
			t.Fatal(err)
		}
		b := device.NewBuilder()
		net, err := denoiser.Build(b, base.Config, denoiser.Options{})
		if err != nil {
			t.Fatal(err)
		}
		b.Output("prediction", net.Prediction)
		list, err := b.Forward()
		if err != nil {
			t.Fatal(err)
		}
		gflop := float64(list.FLOPs()) / 1e9
		if n := len(base.Flat()); e.Image != base.Traits.Image || e.Parameters != n || math.Abs(e.GFLOP/gflop-1) > 0.01 {
			t.Errorf("%s has images of %v, %d parameters and %.3g GFLOP; listed is %+v", e.Name, base.Traits.Image, n, gflop, e)
		}
	}
	if len(unlisted) > 0 {
		t.Errorf("%v are not listed", unlisted)
	}
}
