package pretraining

import "github.com/dploda/dploda/internal/phase/task"

// poolImage averages each of an image's c channels of h x w bytes (CHW) to side x side
// values in [0, 1], by area. Pixels that side does not divide are shared in
// proportion.
func poolImage(image []uint8, c, h, w, side int) []float32 {
	out := make([]float32, 0, c*side*side)
	for ch := range c {
		out = pool(out, image[ch*h*w:(ch+1)*h*w], h, w, side)
	}
	return out
}

// poolLatent pools a latent, whose values have a variance of about 1: -2 to 2 become 0 to 1.
// It is cut off there before it is pooled, as pixels are.
func poolLatent(latent []float32, c, h, w, side int) []float32 {
	out, levels := make([]float32, 0, c*side*side), make([]float32, h*w)
	for ch := range c {
		for i, z := range latent[ch*h*w : (ch+1)*h*w] {
			levels[i] = (min(max(z, -2), 2) + 2) * (255.0 / 4)
		}
		out = pool(out, levels, h, w, side)
	}
	return out
}

// pool appends one channel of values from 0 to 255.
func pool[T uint8 | float32](out []float32, channel []T, h, w, side int) []float32 {
	const scale = float32(1) / 255
	across := windows(w, side)
	for _, rows := range windows(h, side) {
		for _, cols := range across {
			var sum float32
			for i, wy := range rows.shares {
				row := channel[(rows.first+i)*w+cols.first:][:len(cols.shares)]
				for j, wx := range cols.shares {
					sum += float32(float32(wy*wx) * float32(row[j]))
				}
			}
			out = append(out, float32(sum*scale)/float32(rows.length*cols.length))
		}
	}
	return out
}

// A window is the pixels that go into one pooled pixel, in one direction.
type window struct {
	first  int
	shares []float32
	length float32
}

// windows cuts n pixels into side windows.
func windows(n, side int) []window {
	all, shares := make([]window, side), make([]float32, 0, n+side)
	for o := range all {
		from, to := float32(o*n)/float32(side), float32((o+1)*n)/float32(side)
		begin := len(shares)
		for p := int(from); p < n && float32(p) < to; p++ {
			shares = append(shares, min(to, float32(p+1))-max(from, float32(p)))
		}
		all[o] = window{int(from), shares[begin:], to - from}
	}
	return all
}

// pooled returns example i averaged down to side x side values in [0, 1] for each channel.
func pooled(s task.Source, i, side int) []float32 {
	if l := s.Latents; l != nil {
		return poolLatent(l.Values[i], l.Shape.C, l.Shape.H, l.Shape.W, side)
	}
	c, h, w := s.Data.Shape()
	return poolImage(s.Data.Image(i), c, h, w, side)
}
