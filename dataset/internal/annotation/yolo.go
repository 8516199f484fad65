package annotation

import (
	"fmt"
	"strconv"
	"strings"
)

// parseYOLO reads a line for each object: its class, and in fractions either the centre and size
// of a box, perhaps with a confidence, or the vertices of a polygon.
func (m *Marks) parseYOLO(text []byte) error {
	m.relative = true
	number := 0
	for line := range strings.Lines(string(text)) {
		number++
		var v []float32
		for field := range strings.FieldsSeq(line) {
			x, err := strconv.ParseFloat(field, 32)
			if err != nil {
				return fmt.Errorf("has something else than numbers in line %d: correct it", number)
			}
			v = append(v, float32(x))
		}
		if v == nil {
			continue
		}
		if len(v) < 5 || !(v[0] >= 0 && v[0] < 1<<20) || v[0] != float32(int(v[0])) {
			return fmt.Errorf("has no class number with a box or a polygon in line %d: correct it", number)
		}
		s := shape{value: strconv.Itoa(int(v[0])), box: boxOf(Centre, [4]float32(v[1:]))}
		if len(v) > 6 {
			s.polygons = [][]float32{v[1:]}
		}
		if err := m.add(s); err != nil {
			return err
		}
	}
	return nil
}
