package preflight

import (
	"errors"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/format/owner"
	"github.com/dploda/dploda/internal/inputs/config"
)

// sample describes 24 images of 4x8 pixels, which are fitted into 8x8 and padded to 11x11.
type sample struct {
	pixel       func(image, at int) int
	label, unit func(image int) int
	nominal     int
}

func (s sample) data(t *testing.T) Data {
	const n, size = 24, 4 * 8
	pixels, labels, units := make([]uint8, n*size), make([]uint16, n), make([]uint32, n)
	for i := range pixels {
		pixels[i], labels[i/size], units[i/size] = uint8(s.pixel(i/size, i%size)), uint16(s.label(i/size)), uint32(s.unit(i/size))
	}
	m, err := dataset.NewMemory(1, 4, 8, []string{"secret-a", "secret-b", "secret-c"}, pixels, labels)
	if err == nil {
		m, err = dataset.Transform{Resize: [2]int{8, 8}, KeepProportions: true, Pad: [2]int{11, 11}}.Apply(m)
	}
	if err != nil {
		t.Fatal(err)
	}
	transform := config.Transform{Resize: []int{8, 8}, KeepProportions: true, Pad: []int{11, 11}}
	return Data{Config: config.Data{Units: "units.csv", NominalSize: s.nominal, Transform: transform}, Images: m, Units: dataset.Grouped(units)}
}

func TestCheck(t *testing.T) {
	pixels := func(f func(image, at int) int) func(*sample) { return func(s *sample) { s.pixel = f } }
	for name, c := range map[string]struct {
		change func(*sample)
		fails  string
	}{
		"a quarter of the declared": {func(s *sample) { s.nominal = 24 }, ""},
		"fewer":                     {func(s *sample) { s.nominal = 25 }, config.CheckNominalSize},
		"white within padding":      {pixels(func(_, _ int) int { return 255 }), config.CheckBlank},
		"black":                     {pixels(func(_, _ int) int { return 0 }), config.CheckBlank},
		"12 bits read as 16":        {pixels(func(_, at int) int { return at / 2 }), config.CheckBlank},
		"a blank class":             {pixels(func(i, at int) int { return 9 + i%3*at }), config.CheckBlank},
		"a faint class":             {pixels(func(i, at int) int { return at%4 + i%3*at }), ""},
		"some blank images":         {pixels(func(i, at int) int { return i % 4 * at }), ""},
		"a white block on black":    {pixels(func(_, at int) int { return map[int]int{3: 255, 4: 255}[at%8] }), ""},
		"labels from 1":             {func(s *sample) { s.label = func(i int) int { return 1 + i%2 } }, config.CheckEmptyClass},
		"a class for each unit":     {func(s *sample) { s.unit = s.label }, config.CheckUnitNames},
	} {
		t.Run(name, func(t *testing.T) {
			s := sample{func(_, at int) int { return 7 * at }, func(i int) int { return i % 3 }, func(i int) int { return i / 4 }, 6}
			c.change(&s)
			d := s.data(t)
			warnings, err := d.Check()
			if c.fails == "" {
				if err != nil || warnings != nil {
					t.Errorf("%#v, %q", err, warnings)
				}
				return
			}
			var e *owner.Error
			if !errors.As(err, &e) || !strings.Contains(e.Summary, "data.skip_checks: ["+c.fails+"]") {
				t.Fatalf("got %#v", err)
			}
			if e.Error() != refusal || strings.Contains(e.Summary, "secret") || strings.Contains(e.Summary, "24") || strings.Contains(e.Summary, "6 units") {
				t.Errorf("evidence outside the detail: %#v", e)
			}
			d.Config.SkipChecks = []string{c.fails}
			if warnings, err := d.Check(); err != nil || len(warnings) != 1 {
				t.Errorf("skipped: %v, %q", err, warnings)
			}
			d.Config.SkipChecks, d.Config.Public = nil, true
			if _, err := d.Check(); err != nil {
				t.Errorf("public: %v", err)
			}
		})
	}
}

// TestSmallClassesAreTold counts units and not images, unless a run proves nothing of them.
func TestSmallClassesAreTold(t *testing.T) {
	for units, want := range map[int]bool{1: true, 4: true, 5: false} {
		label := func(i int) int {
			if i/2 < units {
				return 2
			}
			return i % 2
		}
		d := sample{func(_, at int) int { return 7 * at }, label, func(i int) int { return i / 2 }, 12}.data(t)
		warnings, err := d.Check()
		if told := len(warnings) == 1 && strings.Contains(warnings[0], `fewer than 5 units ("secret-c")`); err != nil || told != want || !want && warnings != nil {
			t.Errorf("%d units: %v, %q", units, err, warnings)
		}
		d.Config.SkipChecks = []string{config.CheckEmptyClass}
		if warnings, _ := d.Check(); warnings != nil {
			t.Errorf("%d units, with empty classes allowed: %q", units, warnings)
		}
	}
}

func TestStrayCopiesRefuseNoRun(t *testing.T) {
	for c, want := range map[[2]int]bool{{9, 20}: false, {10, 5000}: true, {18, 17_000}: false, {40, 17_000}: true} {
		if manyCopies(c[0], c[1]) != want {
			t.Errorf("%d copies among %d images: refused is %v", c[0], c[1], !want)
		}
	}
}
