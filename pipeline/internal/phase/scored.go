package phase

import (
	"encoding/binary"
	"errors"
)

// Models are the files of what is tested on the held-out units. Those that the run lacks are nil.
type Models struct{ Segmenter, Probe, Classifier []byte }

// Parameters joins them for the workers.
func (m Models) Parameters() (joined []byte) {
	for _, file := range [][]byte{m.Segmenter, m.Probe} {
		if file != nil {
			joined = append(binary.LittleEndian.AppendUint32(joined, uint32(len(file))), file...)
		}
	}
	return append(joined, m.Classifier...)
}

// ModelsOf is the inverse of Parameters.
func (r *Run) ModelsOf(parameters []byte) (m Models, err error) {
	if !r.Regions.Empty() {
		m.Segmenter, parameters, err = cutFile(parameters)
	}
	if len(r.Attributes) > 0 && err == nil {
		m.Probe, parameters, err = cutFile(parameters)
	}
	m.Classifier = parameters
	return m, err
}

func cutFile(parameters []byte) (file, rest []byte, _ error) {
	var size uint32
	n, err := binary.Decode(parameters, binary.LittleEndian, &size)
	if rest = parameters[n:]; err != nil || int64(size) > int64(len(rest)) {
		return nil, nil, errors.New("the parameters of the score are cut off")
	}
	return rest[:size], rest[size:], nil
}
