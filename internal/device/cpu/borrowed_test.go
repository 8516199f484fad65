package cpu

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// blocksList has layers of several blocks in both directions, with adapters whose channels lie across a block's end.
func blocksList(t *testing.T, borrow bool) *device.OpList {
	b, names := device.NewBuilder(), 0
	if borrow {
		b.BorrowWeights()
	}
	param := func(trainable bool, dims ...int) device.ParamID {
		names++
		return b.Param(string(rune('A'+names)), trainable, dims...)
	}
	adapted := func(x device.Value, out, k int) device.Value {
		const rank = 35
		in := b.Shape(x).C
		y := b.Conv2D(x, param(false, out, in, k, k), param(false, out), device.Pad(k/2))
		down := b.Conv2D(x, param(true, rank, in, k, k), device.NoParam, device.Pad(k/2))
		return b.Add(y, b.Conv2D(b.SiLU(down), param(true, out, rank, 1, 1), device.NoParam, device.Pad(0)))
	}
	x := b.Linear(b.Input("x", device.Shape{C: 3, H: 9, W: 8}), param(true, 320, 3), device.NoParam)
	h := b.AddChannels(adapted(x, 320, 3), b.Input("time", device.Shape{C: 320, H: 1, W: 1}))
	h = b.GEGLU(adapted(b.ChannelNorm(b.Add(x, h), param(false, 320), param(false, 320), 1e-5), 512, 1))
	h = b.Attention(adapted(h, 80, 1), adapted(h, 80, 1), adapted(h, 80, 1), 2)
	y := adapted(h, 16, 3)
	b.Output("y", y)
	l, err := b.Gradient(b.MSE(y, b.Input("target", b.Shape(y)), b.Input("weight", device.Shape{C: 1, H: 1, W: 1})), device.PerExample)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// TestBorrowedWeights: the conformance suite holds packed weights to the reference, and borrowed ones of one block.
func TestBorrowedWeights(t *testing.T) {
	if kernel.Level() == "portable" {
		t.Skip("takes minutes on portable kernels")
	}
	gradient := func(s *stream, threads int) []float32 {
		s.Split(func() int { return threads })
		s.Poison()
		s.ZeroGradient()
		if err := s.Run(); err != nil {
			t.Fatal(err)
		}
		return slices.Clone(s.gradient)
	}
	packed, borrowed := readyStream(t, blocksList(t, false)), readyStream(t, blocksList(t, true))
	if !(kernel.Linear{In: 320, Out: 512}).Strassen(9, 8) {
		t.Error("no layer is large enough for Strassen's algorithm")
	}
	want, got := gradient(packed, 1), gradient(borrowed, 1)
	var squares, errors float64
	for i, w := range want {
		squares, errors = squares+float64(w)*float64(w), errors+float64(got[i]-w)*float64(got[i]-w)
	}
	if off := math.Sqrt(errors / squares); !(off < 1e-4) {
		t.Errorf("the gradients differ by %.2g of their norm", off)
	}
	if !slices.Equal(gradient(borrowed, 3), got) {
		t.Error("three threads give other bits than one")
	}
	if own, all := borrowed.executable.Memory().Weights, packed.executable.Memory().Weights; own > all/8 {
		t.Errorf("the borrowing list holds %d bytes of weights, the other %d", own, all)
	}
}
