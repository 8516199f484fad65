package segmenter

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/nn/batch"
)

// widths are the channels at a half, a quarter, an eighth and a sixteenth of the input's side.
var widths = [...]int{16, 24, 48, 64}

const (
	maxSide  = 64
	coarsest = 1 << len(widths)

	imageInput, insideInput, outsideInput, zeroInput, weightInput = "image", "inside", "outside", "zero", "weight"

	scoresOutput = "scores"
)

func (s Spec) input() device.Shape {
	side := min((max(s.Shape.H, s.Shape.W)+coarsest-1)/coarsest*coarsest, maxSide)
	return device.Shape{C: s.Shape.C, H: side, W: side}
}

// output has a plane of scores for each kind.
func (s Spec) output() device.Shape {
	return device.Shape{C: len(s.Kinds), H: s.input().H / 2, W: s.input().W / 2}
}

// compile names its arithmetic, so that a run has the same segmenter whatever its devices are.
func compile(list *device.OpList, threads int) (device.Executable, *batch.Runner, error) {
	dev, err := cpu.OfKind("cpu-f32-4")
	if err != nil {
		return nil, nil, err
	}
	exe, err := dev.Compile(list)
	if err != nil {
		return nil, nil, err
	}
	runner, err := batch.New(exe, dev, threads)
	return exe, runner, err
}

func (s Spec) forward() (*device.OpList, error) {
	b := device.NewBuilder()
	b.Output(scoresOutput, s.scores(b))
	return b.Forward()
}

// gradient returns the op list for the gradient of the squared hinge loss. Its inputs are the square roots of each
// cell's weight inside and outside of each kind.
func (s Spec) gradient() (*device.OpList, error) {
	b := device.NewBuilder()
	scores, zero, weight := s.scores(b), b.Input(zeroInput, s.output()), b.Input(weightInput, device.Shape{C: 1, H: 1, W: 1})
	hinge := func(name string, sign float32) device.Value {
		root := b.Input(name, s.output())
		return b.MSE(b.ReLU(b.Add(b.Multiply(b.Scale(scores, -sign), root), root)), zero, weight)
	}
	return b.Gradient(b.Add(hinge(insideInput, 1), hinge(outsideInput, -1)), device.Summed)
}

// scores is a U-Net whose skips are added.
func (s Spec) scores(b *device.Builder) device.Value {
	layers := 0
	conv := func(x device.Value, out, kernel, stride int) device.Value {
		layers++
		w, bias := b.Param(fmt.Sprint("weight", layers), true, out, b.Shape(x).C, kernel, kernel), b.Param(fmt.Sprint("bias", layers), true, out)
		c := device.Pad((kernel - 1) / 2)
		c.Stride = stride
		return b.Conv2D(x, w, bias, c)
	}
	activate := func(x device.Value) device.Value {
		n := b.Shape(x).C
		return b.GroupNorm(x, b.Param(fmt.Sprint("gain", layers), true, n), b.Param(fmt.Sprint("shift", layers), true, n), 4, 1e-3, true)
	}
	levels := []device.Value{activate(conv(b.Input(imageInput, s.input()), widths[0], 4, 2))}
	for i, width := range widths[1:] {
		x := activate(conv(levels[i], width, 3, 2))
		levels = append(levels, b.Add(x, activate(conv(x, width, 3, 1))))
	}
	x := levels[len(levels)-1]
	for i := len(levels) - 2; i >= 0; i-- {
		x = b.Add(b.Upsample2x(conv(x, widths[i], 1, 1)), levels[i])
		x = activate(conv(x, widths[i], min(1+2*i, 3), 1)) // 3x3 would take a fifth of the time at the finest level
	}
	return conv(x, len(s.Kinds), 1, 1)
}
