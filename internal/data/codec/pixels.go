package codec

import (
	"image"
	"image/color"
	"image/draw"
)

// fromImage takes the samples of a decoded image. A palette counts as RGB.
func fromImage(m image.Image) Image {
	b := m.Bounds()
	p := Image{C: 3, H: b.Dy(), W: b.Dx()}
	if o, ok := m.(interface{ Opaque() bool }); ok && !o.Opaque() {
		p.C = 4
	}
	switch m := m.(type) {
	case *image.Gray:
		p.C = 1
		p.takePlanes(m.Pix, m.Stride, 1)
	case *image.Gray16:
		p.C, p.Levels = 1, PlainLevels
		p.takePlanes(m.Pix, m.Stride, 2)
	case *image.YCbCr:
		return fromYCbCr(m, nil)
	case *image.NRGBA:
		p.takePlanes(m.Pix, m.Stride, 4)
	case *image.NRGBA64:
		p.Levels = PlainLevels
		p.takePlanes(m.Pix, m.Stride, 8)
	case *image.RGBA:
		if p.C == 4 { // the colours were multiplied by the opacity
			return fromImage(remodelled(m, image.NewNRGBA(b), color.NRGBAModel))
		}
		p.takePlanes(m.Pix, m.Stride, 4)
	case *image.RGBA64:
		p.Levels = PlainLevels
		if p.C == 4 {
			return fromImage(remodelled(m, image.NewNRGBA64(b), color.NRGBA64Model))
		}
		p.takePlanes(m.Pix, m.Stride, 8)
	default:
		if p.C == 4 {
			p = fromImage(remodelled(m, image.NewNRGBA(b), color.NRGBAModel))
		} else {
			rgba := image.NewRGBA(b)
			draw.Draw(rgba, b, m, b.Min, draw.Src)
			p.takePlanes(rgba.Pix, rgba.Stride, 4)
		}
		if m, ok := m.(*image.Paletted); ok && m.Stride == p.W {
			p.Indices = m.Pix[:p.H*p.W]
		}
	}
	return p
}

// remodelled writes m's pixels into dst.
func remodelled(m image.Image, dst draw.Image, model color.Model) image.Image {
	b := m.Bounds()
	for y := b.Min.Y; y < b.Max.Y; y++ {
		for x := b.Min.X; x < b.Max.X; x++ {
			dst.Set(x, y, model.Convert(m.At(x, y)))
		}
	}
	return dst
}

// takePlanes takes samples that lie pixel by pixel, each of size bytes, in rows of stride.
func (p *Image) takePlanes(pix []uint8, stride, size int) {
	n, depth := p.H*p.W, p.Depth()
	p.Pix = make([]uint8, p.C*n*depth)
	for c := range p.C {
		for y := range p.H {
			row, out := pix[y*stride:], p.Pix[(c*n+y*p.W)*depth:][:p.W*depth]
			switch {
			case size == depth:
				copy(out, row)
			case depth == 1:
				for x := range out {
					out[x] = row[size*x+c]
				}
			default:
				for x := range p.W {
					copy(out[2*x:2*x+2], row[size*x+2*c:])
				}
			}
		}
	}
}

// fromYCbCr makes RGB of a JPEG file's colours: bit for bit what color.YCbCrToRGB does, but the
// share of a chroma sample is taken once for all pixels of a row that it stands for.
func fromYCbCr(m *image.YCbCr, a *arena) Image {
	n := m.Rect.Dy() * m.Rect.Dx()
	p := Image{C: 3, H: m.Rect.Dy(), W: m.Rect.Dx(), Pix: a.alloc(3 * n)}
	shift := 0 // from a pixel's column to its chroma's
	switch m.SubsampleRatio {
	case image.YCbCrSubsampleRatio422, image.YCbCrSubsampleRatio420:
		shift = 1
	case image.YCbCrSubsampleRatio411, image.YCbCrSubsampleRatio410:
		shift = 2
	}
	for y := range p.H {
		luma := m.Y[m.YOffset(m.Rect.Min.X, m.Rect.Min.Y+y):][:p.W]
		chroma := m.COffset(m.Rect.Min.X, m.Rect.Min.Y+y)
		red, green, blue := p.Pix[y*p.W:][:len(luma)], p.Pix[n+y*p.W:][:len(luma)], p.Pix[2*n+y*p.W:][:len(luma)]
		x := leadingToRGB(red, green, blue, luma, m.Cb[chroma:], m.Cr[chroma:], shift)
		for chroma += x >> shift; x < len(luma); chroma++ {
			cb, cr := int32(m.Cb[chroma])-128, int32(m.Cr[chroma])-128
			r, g, b := 91881*cr, -22554*cb-46802*cr, 116130*cb // in 65536ths (JFIF 1.02)
			for end := min(x+1<<shift, len(luma)); x < end; x++ {
				l := int32(luma[x]) * 0x10101
				red[x], green[x], blue[x] = clip16(l+r), clip16(l+g), clip16(l+b)
			}
		}
	}
	return p
}

// clip16 is the byte of a number with 16 binary places.
func clip16(v int32) uint8 {
	if uint32(v)>>24 != 0 {
		return uint8(^(v >> 31)) // 0 below, 255 above
	}
	return uint8(v >> 16)
}

// fromIndexed is fromImage for formats in which a grey picture has a palette of greys.
func fromIndexed(m image.Image) Image {
	p := fromImage(m)
	indexed, ok := m.(*image.Paletted)
	if !ok || p.C != 3 {
		return p
	}
	for _, c := range indexed.Palette {
		if r, g, b, _ := c.RGBA(); r != g || g != b {
			return p
		}
	}
	return Image{C: 1, H: p.H, W: p.W, Pix: p.Pix[:p.H*p.W], Indices: p.Indices}
}
