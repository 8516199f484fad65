package cuda

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
)

// GPUs of capability 9.0 multiply faster by warpgroups of four warps (wgmma). These are told where matrices lie
// in a form that no other GPU knows, so they are compared with single warps (mma.sync) when the device is opened.

// tryWarpgroups makes products run by warpgroups if these give what single warps do.
func (d *gpu) tryWarpgroups() error {
	if d.about.Major != 9 || d.about.Minor != 0 || d.Precision != BFloat16 {
		return nil
	}
	warps, err := d.trial()
	if err != nil {
		return err
	}
	d.warpgroups = true // for the trial
	groups, err := d.trial()
	if err != nil {
		return fmt.Errorf("cuda: products by warpgroups: %w", err)
	}
	difference := 0.0
	for i, w := range warps {
		difference = max(difference, math.Abs(float64(groups[i]-w))/max(1, math.Abs(float64(w))))
	}
	// Both round sums of the same products to bfloat16.
	if d.warpgroups = difference <= 0.02; !d.warpgroups {
		d.wrong = fmt.Errorf("products by warpgroups are not used, for they differ by up to %.2g from those of single warps", difference)
	}
	return nil
}

// WrongWarpgroups says how the warpgroups of a device of [New] compute wrongly, or nil: it
// does without them, and is slower.
func WrongWarpgroups(d device.Device) error { return d.(*gpu).wrong }

// trial convolves images in the two ways of warpgroups, with an adapter from patches and then as a plain product.
// The images fill a tile of each, so that all warps have rows.
func (d *gpu) trial() ([]float32, error) {
	const in, out, rank, side = 16, 128, 8, 8
	b := device.NewBuilder()
	conv := func(name string, x device.Value, out, kernel int, c device.Conv) device.Value {
		return b.Conv2D(x, b.Param(name, false, out, b.Shape(x).C, kernel, kernel), device.NoParam, c)
	}
	image := b.Input("x", device.Shape{C: in, H: side, W: side})
	y := conv("frozen", image, out, 3, device.Pad(1))
	b.Output("adapted", b.Add(y, conv("up", b.SiLU(conv("down", image, rank, 3, device.Pad(1))), out, 1, device.Pad(0))))
	b.Output("plain", conv("smaller", image, out, 2, device.Pad(0)))
	l, err := b.Forward()
	if err != nil {
		return nil, err
	}
	e, err := d.Compile(l)
	if err != nil {
		return nil, err
	}
	defer device.Close(e)
	for _, p := range l.Params() {
		if err := e.SetParam(p.Name, spread(p.Len(), 0.1)); err != nil {
			return nil, err
		}
	}
	s, err := e.NewStream()
	if err != nil {
		return nil, err
	}
	lanes := min(tileRows/(side*side), d.Lanes())
	first, x := d.Lanes()-lanes, spread(lanes*in*side*side, 1)
	for i := range lanes {
		if err := s.SetInput("x", first+i, x[i*in*side*side:][:in*side*side]); err != nil {
			return nil, err
		}
	}
	if err := s.Run(); err != nil {
		return nil, err
	}
	var got []float32
	for _, output := range l.Outputs {
		for i := range lanes {
			y := make([]float32, l.Shapes[output.Value].Len())
			if err := s.Output(output.Name, first+i, y); err != nil {
				return nil, err
			}
			got = append(got, y...)
		}
	}
	return got, nil
}

// spread returns n different numbers of both signs, up to most.
func spread(n int, most float64) []float32 {
	v := make([]float32, n)
	for i := range v {
		v[i] = float32(most * math.Sin(float64(i*i%997)))
	}
	return v
}
