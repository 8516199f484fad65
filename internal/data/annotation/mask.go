package annotation

import (
	"bytes"
	"fmt"
	"iter"
	"math"
	"regexp"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/problem"
)

// A mask is one file: the slices that are read of it, upright.
type mask struct {
	grid            codec.Grid
	lossy, paletted bool
	slices          []codec.Image
}

var lossyEnding = regexp.MustCompile(`(?i)\.(jpe?g|jpe|jfif)$`)

func (r *Reader) readMask(m *Marks, image, file string) error {
	k := mask{lossy: lossyEnding.MatchString(file)}
	err := r.withInput(file, func(in codec.Input) (err error) {
		in.Only = m.Slices
		k.slices, err = codec.UseSlices(in, r.slices, func(p codec.Image) (codec.Image, error) {
			if k.grid, k.paletted = p.Grid(), p.Indices != nil; k.paletted && r.spec.Indexed {
				p = codec.Image{C: 1, H: p.H, W: p.W, Pix: p.Indices, Orientation: p.Orientation}
			}
			p.Pix = bytes.Clone(p.Pix)
			return p.Upright(max(p.Orientation, 1)), nil
		})
		return err
	})
	if err == nil && k.grid.Axes != 0 {
		err = r.checkSpace(image, file)
	}
	if err != nil {
		return err
	}
	return m.addMask(k)
}

func (m *Marks) addMask(k mask) error {
	if m.state(float32(k.grid.H), float32(k.grid.W)) != nil {
		return problem.MaskSize.New("has another size than the image's other masks: bring them to one")
	}
	m.masks = append(m.masks, k)
	return nil
}

func (r *Reader) withInput(file string, use func(codec.Input) error) error {
	f, err := r.open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	in, err := codec.Input{File: f}.WithHeader(r.dir.FS, file)
	if err != nil {
		return err
	}
	return use(in)
}

// checkSpace compares the headers of a NIfTI mask and its image. Only of a time series may a mask be one too.
func (r *Reader) checkSpace(image, file string) error {
	var spaces [2]codec.Space
	var known [2]bool
	for i, name := range []string{image, file} {
		if err := r.withInput(name, func(in codec.Input) error { spaces[i], known[i] = codec.SpaceOf(in); return nil }); err != nil {
			return err
		}
	}
	switch {
	case spaces[1].Series() && !spaces[0].Series():
		return problem.MaskSpace.New("has a fourth dimension, such as a channel for each category: join the channels into one volume, with a value for each")
	case known[0] && !spaces[0].Holds(spaces[1]):
		return problem.MaskSpace.New("lies elsewhere in space, by its origin, spacing or orientation: resample the mask to the image's grid or, if their voxels agree, give it the image's affine")
	}
	return nil
}

// A shade is a pixel of a mask: a number up to 65535, or colour plus the bytes of one that is not grey.
type shade uint32

const colour shade = 1 << 24

func shadeOf(r, g, b uint8) shade {
	if r == g && g == b {
		return shade(r)
	}
	return colour | shade(r)<<16 | shade(g)<<8 | shade(b)
}

func (s shade) rgb() [3]int {
	if s < colour {
		return [3]int{int(s), int(s), int(s)}
	}
	return [3]int{int(s >> 16 & 255), int(s >> 8 & 255), int(s & 255)}
}

// level is the brightest channel.
func (s shade) level() int {
	c := s.rgb()
	return max(c[0], c[1], c[2])
}

func (s shade) String() string {
	if s < colour {
		return fmt.Sprint(uint32(s))
	}
	return fmt.Sprintf("#%06x", uint32(s-colour))
}

// distance is the largest difference in a channel.
func (s shade) distance(to shade) (d int) {
	for i, v := range s.rgb() {
		d = max(d, v-to.rgb()[i], to.rgb()[i]-v)
	}
	return d
}

// shadesOf gives each pixel's. What is transparent is 0.
func shadesOf(p codec.Image) func(pixel int) shade {
	n, depth := p.H*p.W, p.Depth()
	return func(i int) shade {
		switch {
		case p.C == 4 && p.Pix[(3*n+i)*depth] < 128:
			return 0
		case p.C >= 3:
			return shadeOf(p.Pix[i*depth], p.Pix[(n+i)*depth], p.Pix[(2*n+i)*depth])
		case depth == 1:
			return shade(p.Pix[i])
		}
		v := p.Levels.Value(p.Levels.Sample(uint16(p.Pix[2*i])<<8 | uint16(p.Pix[2*i+1])))
		return shade(min(max(math.Round(v), 0), math.MaxUint16))
	}
}

// runsOf yields the shades of a mask's pixels in their order, each with how often it is repeated.
func runsOf(p codec.Image) iter.Seq2[shade, int] {
	n, depth, at := p.H*p.W, p.Depth(), shadesOf(p)
	return func(yield func(shade, int) bool) {
		for i := 0; i < n; {
			first, s := i, at(i)
			for i++; i < n && (p.C == 1 && depth == 1 && p.Pix[i] == uint8(s) || at(i) == s); i++ {
			}
			if !yield(s, i-first) {
				return
			}
		}
	}
}
