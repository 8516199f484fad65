package dataset

import (
	"errors"

	"gorgonia.org/tensor"

	"github.com/dploda/dploda/internal/device/numeric/tensors"
)

// Dense are the images [n, channel, row, column] as bytes and the labels [n] as uint16, in the
// data set's memory; images that lie on the disk are copied. Both are nil without images.
func (m *Memory) Dense() (images, labels *tensor.Dense) {
	if m.Len() == 0 {
		return nil, nil
	}
	pixels := m.pixels
	if m.read != nil {
		pixels = make([]uint8, 0, m.Len()*m.c*m.h*m.w)
		for i := range m.Len() {
			pixels = append(pixels, m.read(i)...)
		}
	}
	return tensors.Of(pixels, m.Len(), m.c, m.h, m.w), tensors.Of(m.labels, m.Len())
}

// FromDense is NewMemory of what Dense returns. Images whose axes were permuted, from
// [n, row, column, channel], say, are copied.
func FromDense(images, labels *tensor.Dense, classes []string) (*Memory, error) {
	shape := images.Shape()
	if len(shape) != 4 {
		return nil, errors.New("images have the shape [n, channel, row, column]")
	}
	pixels, err := tensors.Values[uint8](images)
	if err != nil {
		return nil, err
	}
	numbers, err := tensors.Values[uint16](labels)
	if err != nil {
		return nil, err
	}
	return NewMemory(shape[1], shape[2], shape[3], classes, pixels, numbers)
}
