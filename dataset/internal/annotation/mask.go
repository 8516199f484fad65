package annotation

import (
	"bytes"
	"errors"
	"fmt"
	"iter"
	"math"
	"regexp"

	"github.com/dploda/dploda/dataset/internal/codec"
)

// A mask is one file: the slices that are read of it, upright.
type mask struct {
	grid   codec.Grid
	lossy  bool
	slices []codec.Image
}

var lossyEnding = regexp.MustCompile(`(?i)\.(jpe?g|jpe|jfif)$`)

func (r *Reader) readMask(m *Marks, file string) error {
	f, err := r.open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	in, err := codec.Input{File: f}.WithHeader(r.dir.FS, file)
	if err != nil {
		return err
	}
	k := mask{lossy: lossyEnding.MatchString(file)}
	k.slices, err = codec.UseSlices(in, r.slices, func(p codec.Image) (codec.Image, error) {
		k.grid, p.Pix = p.Grid(), bytes.Clone(p.Pix)
		return p.Upright(max(p.Orientation, 1)), nil
	})
	if err != nil {
		return err
	}
	if m.masks != nil && (m.h != int(k.grid.H) || m.w != int(k.grid.W)) {
		return errors.New("has another size than the image's other masks: bring them to one")
	}
	m.h, m.w, m.masks = int(k.grid.H), int(k.grid.W), append(m.masks, k)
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

// runsOf yields the shades of a mask's pixels in their order, each with how often it is repeated.
// What is transparent is 0.
func runsOf(p codec.Image) iter.Seq2[shade, int] {
	n, depth := p.H*p.W, p.Depth()
	at := func(i int) shade {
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
