package tensors

import (
	"slices"
	"testing"

	"gorgonia.org/tensor"
)

func TestValuesAreInRowMajorOrder(t *testing.T) {
	data := []float32{1, 2, 3, 4, 5, 6}
	plain := Of(data, 2, 3)
	got, err := Values[float32](plain)
	if err != nil || &got[0] != &data[0] {
		t.Errorf("%v was copied, %v", got, err)
	}
	transposed := Of(data, 2, 3)
	if err := transposed.T(); err != nil {
		t.Fatal(err)
	}
	column, err := plain.Slice(nil, tensor.S(1))
	if err != nil {
		t.Fatal(err)
	}
	block, err := plain.Slice(nil, tensor.S(1, 3))
	if err != nil {
		t.Fatal(err)
	}
	columns := tensor.New(tensor.WithShape(2, 3), tensor.AsFortran(slices.Clone(data)))
	for name, c := range map[string]struct {
		t    tensor.Tensor
		want []float32
	}{
		"transposed":   {transposed, []float32{1, 4, 2, 5, 3, 6}},
		"a column":     {column, []float32{2, 5}},
		"a block":      {block, []float32{2, 3, 5, 6}},
		"column-major": {columns, data},
		"one value":    {Of([]float32{7}, 1), []float32{7}},
	} {
		if got, err := Values[float32](c.t.(*tensor.Dense)); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v; %v", name, got, c.want, err)
		}
	}
	if _, err := Values[uint8](plain); err == nil {
		t.Error("float32 were taken for bytes")
	}
	if _, err := Values[uint8](transposed); err == nil {
		t.Error("transposed float32 were taken for bytes")
	}
}
