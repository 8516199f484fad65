package cuda

import (
	"fmt"
	"math"

	"github.com/dploda/dploda/internal/device"
)

// GPUs of capability 9.0 multiply faster by groups of warps. They are told where
// matrices lie in a form that no other GPU knows, so the two ways are compared when
// the device is opened.

// tryGroups makes products run by groups of warps if these give what single warps do.
func (d *gpu) tryGroups() error {
	if d.about.Major != 9 || d.about.Minor != 0 || d.Precision != BFloat16 {
		return nil
	}
	warps, err := d.trial()
	if err != nil {
		return err
	}
	d.groups = true // for the trial
	groups, err := d.trial()
	if err != nil {
		return fmt.Errorf("cuda: products by groups of warps: %w", err)
	}
	difference := 0.0
	for i, w := range warps {
		difference = max(difference, math.Abs(float64(groups[i]-w))/max(1, math.Abs(float64(w))))
	}
	// Both round sums of the same products to bfloat16.
	if d.groups = difference <= 0.02; !d.groups {
		d.wrong = fmt.Errorf("products by groups of warps are not used, for they differ by up to %.2g from those of single warps", difference)
	}
	return nil
}

// WrongGroups says how the groups of warps of a device of [New] compute wrongly, or nil: it
// does without them, and is slower.
func WrongGroups(d device.Device) error { return d.(*gpu).wrong }

// trial convolves images that fill a tile of groups: each of their warps has its rows.
func (d *gpu) trial() ([]float32, error) {
	const in, out, side = 64, 128, 4
	b := device.NewBuilder()
	y := b.Conv2D(b.Input("x", device.Shape{C: in, H: side, W: side}), b.Param("w", false, out, in, 3, 3), device.NoParam, device.Pad(1))
	b.Output("y", y)
	l, err := b.Forward()
	if err != nil {
		return nil, err
	}
	e, err := d.Compile(l)
	if err != nil {
		return nil, err
	}
	defer device.Close(e)
	if err := e.SetParam("w", spread(out*in*9, 0.1)); err != nil {
		return nil, err
	}
	s, err := e.NewStream()
	if err != nil {
		return nil, err
	}
	lanes := min(widest.rows/(side*side), d.Lanes())
	first, x, got := d.Lanes()-lanes, spread(lanes*in*side*side, 1), make([]float32, lanes*out*side*side)
	for i := range lanes {
		if err := s.SetInput("x", first+i, x[i*in*side*side:][:in*side*side]); err != nil {
			return nil, err
		}
	}
	if err := s.Run(); err != nil {
		return nil, err
	}
	for i := range lanes {
		if err := s.Output("y", first+i, got[i*out*side*side:][:out*side*side]); err != nil {
			return nil, err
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
