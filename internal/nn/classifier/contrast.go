package classifier

import (
	"errors"

	"github.com/dploda/dploda/internal/device"
)

// The local mean is over a square of boxSide pixels, and contrastGain brings the rest to the range of the pixels.
// Source: trials on chest X-rays of 128 pixels, with and without planted nodules, and on brain MRI.
const boxSide, contrastGain = 17, 3

const boxRows, boxColumns = "box.rows", "box.columns"

// withContrast appends to an image x the channels contrastGain·(x − the local mean of x), where x is 0 outside the image.
// From pixels alone, a network learns brightness and layout by heart before it sees a small, faint finding.
func withContrast(b *device.Builder, x device.Value) device.Value {
	const pad = boxSide / 2
	c := b.Shape(x).C
	mean := b.Conv2D(x, b.Param(boxRows, false, c, c, 1, boxSide), device.NoParam, device.Conv{Stride: 1, Left: pad, Right: pad})
	mean = b.Conv2D(mean, b.Param(boxColumns, false, c, c, boxSide, 1), device.NoParam, device.Conv{Stride: 1, Top: pad, Bottom: pad})
	return b.Concat(x, b.Scale(b.Add(x, b.Scale(mean, -1)), contrastGain))
}

// setBoxFilter sets the weights of withContrast, which average each channel by itself.
func setBoxFilter(exe device.Executable, channels int) error {
	weights := make([]float32, channels*channels*boxSide)
	for c := range channels {
		for i := range boxSide {
			weights[(c*channels+c)*boxSide+i] = 1.0 / boxSide
		}
	}
	return errors.Join(exe.SetParam(boxRows, weights), exe.SetParam(boxColumns, weights))
}
