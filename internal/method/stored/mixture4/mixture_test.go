package mixture4

import (
	"testing"

	"github.com/dploda/dploda/internal/phase/phasetest"
)

func (m *Model) Encode() ([]byte, error) {
	order := make([]float32, len(m.Order))
	for j, i := range m.Order {
		order[j] = float32(i)
	}
	return Container.Encode(m.spec, m.tensors(order))
}

func FuzzDecode(f *testing.F) {
	m := newModel(spec{Shape: [3]int{1, 8, 8}, Classes: 2, Components: 2, Features: 24, Varying: 2})
	for i, damage := range []func(){func() {}, func() { m.Order[0] = m.Len() }, func() { m.Order[0], m.Weights[0] = 1, 0 }} {
		damage()
		file, _ := m.Encode()
		if _, err := Decode(file); (err == nil) != (i == 0) {
			f.Errorf("file %d: %v", i, err)
		}
		f.Add(file)
	}
	f.Fuzz(func(_ *testing.T, file []byte) {
		if m, err := Decode(file); err == nil {
			m.Start(m.Classes-1, phasetest.Random(1))
		}
	})
}
