package phase

import (
	"encoding/binary"
	"fmt"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/format/floatbits"
)

// Fields give an Estimator its State and SetState. Each is a []float32 or a pointer to a number of fixed size.
type Fields []any

func (f Fields) size() (n int) {
	for _, field := range f {
		n += binary.Size(field)
	}
	return n
}

// State implements Estimator.
func (f Fields) State() []byte {
	state := make([]byte, 0, f.size())
	for _, field := range f {
		var err error
		if values, ok := field.([]float32); ok { // several times as fast
			state = floatbits.Append(state, values)
		} else if state, err = binary.Append(state, binary.LittleEndian, field); err != nil {
			panic(err) // a field of another type
		}
	}
	return state
}

// SetState implements Estimator.
func (f Fields) SetState(state []byte) error {
	if size := f.size(); len(state) != size {
		return fmt.Errorf("the state has %d bytes, and this run's has %d", len(state), size)
	}
	for _, field := range f {
		n := binary.Size(field)
		var err error
		if values, ok := field.([]float32); ok {
			err = floatbits.Read(values, state[:n])
		} else {
			_, err = binary.Decode(state, binary.LittleEndian, field)
		}
		if err != nil {
			return err
		}
		state = state[n:]
	}
	return nil
}

// AppendSection appends a section to dst, preceded by its length.
func AppendSection(dst, section []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(dst, uint32(len(section))), section...)
}

// CutSection is the inverse of AppendSection.
func CutSection(data []byte) (section, rest []byte, whole bool) {
	var size uint32
	n, err := binary.Decode(data, binary.LittleEndian, &size)
	if rest = data[n:]; err != nil || int64(size) > int64(len(rest)) {
		return nil, nil, false
	}
	return rest[:size], rest[size:], true
}

// CheckStep refuses a sum that is not the mechanism's next.
func CheckStep(m plan.Mechanism, next, step int, sum []float32) error {
	if step != next || step >= m.Steps || len(sum) != m.Dim {
		return fmt.Errorf("%s expects step %d of %d with %d coordinates, not step %d with %d", m.Phase, next, m.Steps, m.Dim, step, len(sum))
	}
	return nil
}
