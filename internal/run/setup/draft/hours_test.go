package draft

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/nn/vit/vittest"
	"github.com/dploda/dploda/model/pretrained"
)

func twoClasses(t *testing.T) string {
	dir := t.TempDir()
	for i := range 4 {
		writePNG(t, filepath.Join(dir, fmt.Sprint(i%2), fmt.Sprintf("%d.png", i)), 32, 32, false, uint8(40*i))
	}
	return dir
}

// fakeHub has a shipped base stand in for the published one.
type fakeHub struct{ failure error }

func (h fakeHub) Download(name string) (folder, pinned string, err error) {
	if name != pretrained.Published {
		return "", "", fmt.Errorf("there is no %s", name)
	}
	return "builtin:objects", "", h.failure
}

// A year is enough for the published base on any machine.
func TestAmpleHoursNameThePublishedBase(t *testing.T) {
	two, ten := twoClasses(t), t.TempDir()
	for i := range 20 {
		writePNG(t, filepath.Join(ten, fmt.Sprint(i%10), fmt.Sprintf("%d.png", i)), 32, 32, true, uint8(i))
	}
	for _, c := range []struct {
		Options
		dir, base, said string
	}{
		{Options{Size: 28, Hub: fakeHub{}}, two, "builtin:objects", "made from CIFAR-10"},
		{Options{Size: 28, Hub: fakeHub{errors.New("no network")}}, two, pretrained.General, "no network"},
		{Options{Hub: fakeHub{}}, two, pretrained.General, "would change the size"},
		{Options{Hub: fakeHub{}, Channels: "rgb"}, ten, pretrained.General, "may be CIFAR-10"},
	} {
		o := c.Options
		o.SkipChecks, o.Epsilon, o.Nominal, o.Hours, o.NoEncoder = "nominal_size", 8, 30_000, 9000, o.Encoder == ""
		d, err := New(t.Context(), c.dir, o)
		must(t, err)
		said := slices.ContainsFunc(d.Problems.Texts(), func(p string) bool { return strings.Contains(p, pretrained.Published) && strings.Contains(p, c.said) })
		gradients := gradientsOf(d.Spec.Finetune)
		if d.Spec.Base != c.base || gradients > minGradients || gradients > fewestMeasured != (c.base != pretrained.General) || d.Spec.Encoder() != o.Encoder || !said {
			t.Errorf("%s: base %s, %d gradients, notes %q", c.said, d.Spec.Base, gradients, d.Problems)
		}
	}
}

func TestHoursBuyNoLargeBaseBesideTheEncoder(t *testing.T) {
	d, err := New(t.Context(), twoClasses(t), Options{Size: 28, Hub: fakeHub{}, Encoder: vittest.Write(t, 1), SkipChecks: "nominal_size", Epsilon: 8, Nominal: 30_000, Hours: 9000})
	must(t, err)
	if d.Spec.Base != pretrained.General || d.Spec.Encoder() == "" {
		t.Errorf("base %s, encoder %q", d.Spec.Base, d.Spec.Encoder())
	}
}
