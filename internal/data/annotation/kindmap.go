package annotation

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/regions"
)

// A kindMap turns the values in files into labels: 0, or 1 plus a kind.
type kindMap struct {
	names  map[string]uint8
	points []span // single shades
	ranges []span // of levels
}

type span struct {
	from, to shade
	label    uint8
}

func newKindMap(s Spec) (kindMap, error) {
	k, values := kindMap{names: map[string]uint8{}}, s.Values
	if values == nil {
		values = s.Kinds
	}
	if len(values) != len(s.Kinds) || len(values) > regions.MaxKinds {
		return k, fmt.Errorf("data.annotations takes at most %d categories, and as many values", regions.MaxKinds)
	}
	if s.Format == Table && s.Columns.Kind == "" && len(values) > 0 {
		values = []string{""}
	}
	for kind, list := range values {
		label := uint8(kind + 1)
		k.names[tidy(list)] = label // a category's name may hold a comma
		for value := range strings.SplitSeq(list, ",") {
			if value = tidy(value); !s.pixels() {
				if _, taken := k.names[value]; !taken {
					k.names[value] = label
				}
				continue
			}
			first, last, isRange := strings.Cut(value, "..")
			from, ok := parseShade(first)
			to, bounded := parseShade(last)
			switch {
			case !ok || isRange && (!bounded || from > to || to >= colour):
				return k, fmt.Errorf("the category %q has the value %q, and those of masks are like 1, 128..255 or #ff0000", s.Kinds[kind], value)
			case isRange:
				k.ranges = append(k.ranges, span{from, to, label})
			default:
				k.points = append(k.points, span{from, from, label})
			}
		}
	}
	return k, nil
}

func tidy(name string) string { return norm.NFC.String(strings.TrimSpace(name)) }

func parseShade(text string) (shade, bool) {
	if digits, ok := strings.CutPrefix(text, "#"); ok {
		v, err := strconv.ParseUint(digits, 16, 24)
		return shadeOf(uint8(v>>16), uint8(v>>8), uint8(v)), err == nil && len(digits) == 6
	}
	v, err := strconv.ParseUint(text, 10, 16)
	return shade(v), err == nil
}

// ofShade labels a pixel. In a lossy file it takes the nearest listed shade, unless black is nearer.
func (k kindMap) ofShade(s shade, lossy bool) (label uint8) {
	within := 1
	if lossy {
		within = min(max(s.distance(0), 1), 128)
	}
	for _, p := range k.points {
		if d := s.distance(p.from); d < within {
			label, within = p.label, d
		}
	}
	for _, r := range k.ranges {
		if level := shade(s.level()); label == 0 && r.from <= level && level <= r.to {
			label = r.label
		}
	}
	return label
}
