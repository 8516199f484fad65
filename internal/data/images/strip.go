package images

import (
	"bytes"
	"image"
	"image/draw"
	"image/png"
)

// Strip is images side by side as a PNG file. Larger ones than most x most pixels are made
// smaller, by averages of whole squares of pixels.
func Strip(row []Image, most int) ([]byte, error) {
	height, width := 0, 0
	small := make([]image.Image, len(row))
	for i, m := range row {
		small[i] = shrink(m, (max(m.H, m.W)+most-1)/most).standard()
		size := small[i].Bounds()
		height, width = max(height, size.Dy()), width+size.Dx()
	}
	out := image.NewRGBA(image.Rect(0, 0, width, height))
	x := 0
	for _, m := range small {
		size := m.Bounds()
		draw.Draw(out, size.Add(image.Pt(x, 0)), m, image.Point{}, draw.Src)
		x += size.Dx()
	}
	var b bytes.Buffer
	err := png.Encode(&b, out)
	return b.Bytes(), err
}

// shrink averages squares of by x by pixels; what does not fill one is left out.
func shrink(m Image, by int) Image {
	m.check()
	if by <= 1 {
		return m
	}
	s := Image{C: m.C, H: max(1, m.H/by), W: max(1, m.W/by)}
	s.Pix = make([]uint8, s.C*s.H*s.W)
	for i := range s.Pix {
		c, y, x := i/(s.H*s.W), i/s.W%s.H, i%s.W
		sum, n := 0, 0
		for v := y * by; v < min((y+1)*by, m.H); v++ {
			for u := x * by; u < min((x+1)*by, m.W); u++ {
				sum += int(m.Pix[(c*m.H+v)*m.W+u])
				n++
			}
		}
		s.Pix[i] = uint8((sum + n/2) / n)
	}
	return s
}
