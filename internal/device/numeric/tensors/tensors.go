// Package tensors converts between dploda's slices and gorgonia's tensors, in which Go programs get and give
// weights and images. It stands apart so that only packages model and dataset link gorgonia.
package tensors

import (
	"fmt"
	"slices"

	"gorgonia.org/tensor"
)

// Element is what dploda stores.
type Element interface{ float32 | uint8 | uint16 }

// Of is data, in row-major order, as a tensor that shares it.
func Of[T Element](data []T, dims ...int) *tensor.Dense {
	return tensor.New(tensor.WithShape(dims...), tensor.WithBacking(data))
}

// Values returns a tensor's values in row-major order. That is the tensor's own slice, or a copy if the tensor is
// transposed or sliced.
func Values[T Element](t *tensor.Dense) ([]T, error) {
	data, ok := t.Data().([]T)
	if !ok {
		return nil, fmt.Errorf("a tensor of %v and shape %v, where %T belong", t.Dtype(), t.Shape(), data)
	}
	shape, strides := t.Shape(), t.Strides()
	if slices.Equal(strides, shape.CalcStrides()) {
		return data, nil
	}
	return gather(make([]T, 0, shape.TotalSize()), data, shape, strides), nil
}

// gather appends the values of a shape that lie strides apart.
func gather[T Element](dst, data []T, shape, strides []int) []T {
	if len(shape) == 1 {
		for i := range shape[0] {
			dst = append(dst, data[i*strides[0]])
		}
		return dst
	}
	for i := range shape[0] {
		dst = gather(dst, data[i*strides[0]:], shape[1:], strides[1:])
	}
	return dst
}
