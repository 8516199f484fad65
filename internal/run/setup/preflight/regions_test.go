package preflight

import (
	"math"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/inputs/config"
)

func TestShapesThatCannotBeDrawnAreNamed(t *testing.T) {
	const side = 64
	for name, c := range map[string]struct {
		label func(x, y int) (in, second bool)
		want  string
	}{
		"a scratch":                  {func(x, y int) (bool, bool) { return x == y, false }, ""},
		"a ring around another kind": {func(x, y int) (bool, bool) { r := math.Hypot(float64(x-32), float64(y-32)); return r < 20, r < 18 }, ""},
		"twelve spots":               {func(x, y int) (bool, bool) { return x%16 < 3 && y%24 < 3, false }, ""},
		"nuclei":                     {func(x, y int) (bool, bool) { return x%8 < 3 && y%8 < 3, false }, "more than 12 objects"},
		"vessels":                    {func(x, y int) (bool, bool) { return x/2 == 16 || y%16 < 2, false }, "thin, curved or branching"},
	} {
		mask := make([]uint8, side*side)
		for i := range mask {
			if in, second := c.label(i%side, i/side); second {
				mask[i] = 2
			} else if in {
				mask[i] = 1
			}
		}
		m, err := dataset.NewMemory(1, side, side, []string{"all"}, make([]uint8, side*side), []uint16{0})
		if err != nil {
			t.Fatal(err)
		}
		d := Data{Config: config.Data{Annotations: &config.Annotations{Kinds: []string{"a", "b"}}},
			Images: &dataset.Opened{Memory: m, Annotation: func(int) regions.Annotation { return regions.FromMask(side, side, mask) }}}
		d.regions = d.countRegions()
		if said := strings.Join(d.aboutShapes().Texts(), ""); !strings.Contains(said, c.want) || (said == "") != (c.want == "") {
			t.Errorf("%s: %q", name, said)
		}
		outlined := false
		for _, v := range d.ContactSheet().Panels[0].Rows[0][0].Pix {
			outlined = outlined || v != 0
		}
		if !outlined {
			t.Errorf("%s: the contact sheet has no outline", name)
		}
	}
}
