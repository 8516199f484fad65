package dataset

import (
	"fmt"
	"path"
	"testing"

	"github.com/dploda/dploda/internal/data/layout"
)

// unitGenerators take the units from the images' own files. A stray's spoilers imitate the unit p1, or name none.
var unitGenerators = map[string]generator{
	"units/tag":     {len(sliceSpoilers) - 1, writeDICOM(true)},
	"units/series":  {len(sliceSpoilers) - 1, writeDICOM(false)},
	"units/pattern": {len(strayNames) - 1, writeNamedUnits},
	"units/array":   {len(strayNames) - 1, writeUnitArray},
}

var strayNames = []string{"late", "P1", "p01", "p11", "late_p1", ""}

func (s example) unitName() string {
	if s.stray {
		return strayNames[s.spoil]
	}
	return s.unit
}

var sliceSpoilers = []func(*sliceFile){
	func(*sliceFile) {},
	func(s *sliceFile) { s.series = "1.p1" },
	func(s *sliceFile) { s.series, s.patient = "1.p1", "" },
	func(s *sliceFile) { s.series, s.patient = "1.p1", "P1" },
	func(s *sliceFile) { s.series = "" },
	func(s *sliceFile) { s.patient = "" },
}

// writeDICOM gives each unit one series, of which two slices or all are read. A stray's slices lie between the others'.
func writeDICOM(byTag bool) func(*testing.T, []example, int) (map[string][]byte, Source, Grouping) {
	return func(_ *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
		files := map[string][]byte{}
		for _, s := range all {
			for i := range map[bool]int{false: 3, true: 1}[s.stray] {
				slice := sliceFile{patient: s.unit, study: "2." + s.unit, series: "1." + s.unit, number: i, z: 8*s.n + 2*i}
				if s.stray {
					slice.z = s.n - 3
					sliceSpoilers[s.spoil](&slice)
				}
				content := slice.bytes()
				if s.damaged {
					content = content[:len(content)-1]
				}
				if !s.gone {
					files[fmt.Sprint("a/", s.path, i, ".dcm")] = content
				}
			}
		}
		source := Source{Layout: layout.Layout{Split: layout.Split{Train: "."}, Paths: "CLASS/**"}}
		if !byTag || variant%2 == 1 {
			source.Layout.Slices.Count = 2
		}
		if byTag {
			return files, source, Grouping{Tag: []string{"PatientID", "StudyInstanceUID"}[variant/2%2]}
		}
		return files, source, Grouping{}
	}
}

func writeNamedUnits(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
	forms := [][2]string{{"%s_%s", "UNIT_*"}, {"scan-%s_%s", "*-UNIT_*"}, {"%s/%s", "UNIT/*"}}[variant%3]
	var named []example
	for _, s := range all {
		if name := s.unitName(); name != "" || variant%3 != 2 {
			s.path = path.Join(path.Dir(s.path), fmt.Sprintf(forms[0], name, path.Base(s.path)))
			named = append(named, s)
		}
	}
	files, source := imagesOf(t, named)
	return files, source, Grouping{Pattern: forms[1]}
}

func writeUnitArray(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping) {
	var pixels, labels, names []byte
	var numbers []int64
	for _, s := range all {
		pixels = append(pixels, s.pixels().Pix...)
		labels = append(labels, uint8(s.n%2))
		names = append(names, (s.unitName() + "\x00\x00\x00\x00\x00\x00\x00\x00")[:8]...)
		number := 1<<60 + int64(s.n/2) // which floats could not tell apart
		if s.stray {
			number = 1<<60 + 4 + int64(s.spoil)<<32
		}
		numbers = append(numbers, number)
	}
	n := fmt.Sprint(len(all), ",")
	units := [][]byte{npyFile(npyDictOf("|S8", n), names...), int64s(numbers...)}[variant%2]
	return map[string][]byte{"train.npz": npzOf(t, map[string][]byte{
		"images": npyFile(npyDictOf("|u1", n+"32, 32"), pixels...), "labels": npyFile(npyDictOf("|u1", n), labels...), "patient": units,
	})}, Source{Kind: KindNPZ}, Grouping{Array: "patient"}
}
