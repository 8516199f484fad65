package warp

// A Similarity rotates, scales and shifts an image about its centre. It is the cosine and the sine of the
// angle, each divided by the magnification, and then the shift to the right and downward, in pixels.
type Similarity [4]float32

// Identity changes nothing.
func Identity() Similarity { return Similarity{1} }

// Apply fills dst with planes of h x w, by [Bilinear]. dst may be planes.
func (s Similarity) Apply(dst, planes []float32, h, w int) {
	cos, sin, shiftX, shiftY := s[0], s[1], s[2], s[3]
	centreX, centreY := float32(float32(w-1)/2), float32(float32(h-1)/2)
	Bilinear(dst, planes, h, w, func(y int, xs, ys []float32) {
		v := float32(y) - centreY - shiftY
		across, down := float32(sin*v), float32(cos*v)
		for x := range xs {
			u := float32(x) - centreX - shiftX
			xs[x], ys[x] = float32(cos*u)+across+centreX, down-float32(sin*u)+centreY
		}
	})
}
