package floatbits

import (
	"cmp"
	"math"
	"slices"
	"testing"
)

func TestRoundTripKeepsEveryBit(t *testing.T) {
	values := []float32{0, float32(math.Copysign(0, -1)), 1.5, float32(math.Inf(-1)), math.SmallestNonzeroFloat32, float32(math.NaN())}
	data := Append([]byte{}, values)
	back := make([]float32, len(values))
	if err := Read(back, data); err != nil {
		t.Fatal(err)
	}
	for i, v := range values {
		if math.Float32bits(v) != math.Float32bits(back[i]) {
			t.Errorf("value %d: %x became %x", i, math.Float32bits(v), math.Float32bits(back[i]))
		}
	}
	if Read(back, data[:len(data)-1]) == nil || Read(back[1:], data) == nil {
		t.Error("data of another length were taken")
	}
}

func TestBFloat16RoundsToTheNearestAndKeepsNaN(t *testing.T) {
	inf := float32(math.Inf(1))
	for _, c := range [][2]float32{
		{-1.5, -1.5}, {257, 256}, {259, 260}, {257.01, 258}, {0x1p-100, 0x1p-100}, {-inf, -inf}, {math.MaxFloat32, inf},
		{math.Float32frombits(0xffffffff), inf - inf}, {math.Float32frombits(0x7f800001), inf - inf},
	} {
		sum := []float32{0, 1}
		if err := AddBFloat16(sum, 2, AppendBFloat16(nil, []float32{c[0], 3})); err != nil {
			t.Fatal(err)
		}
		if cmp.Compare(sum[0], 2*c[1]) != 0 || sum[1] != 7 {
			t.Errorf("%v gives %v, want [%v 7]", c[0], sum, 2*c[1])
		}
	}
	if AddBFloat16(make([]float32, 2), 1, make([]byte, 3)) == nil {
		t.Error("three bytes were taken for two values")
	}
}

func TestValuesAreReadAtAnyAddress(t *testing.T) {
	want := []int32{1, -2, math.MaxInt32}
	for offset := range 8 {
		data := append(make([]byte, offset, 32), View(want)...)[offset:]
		if got := Values[int32](data); !slices.Equal(got, want) {
			t.Errorf("at offset %d: %v", offset, got)
		}
	}
}
