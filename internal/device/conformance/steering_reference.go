package conformance

import (
	"math"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/logistic"
	"github.com/dploda/dploda/internal/device/texture"
)

// resampled takes weighted means of each channel. weight is for an axis, 0 or 1, and two positions along it.
func (t tensor) resampled(size [2]int, weight func(axis, to, from int) float64) tensor {
	var weights [2][][]float64
	for axis, inputs := range [2]int{t.H, t.W} {
		for to := range size[axis] {
			row := vector(inputs, func(from int) float64 { return weight(axis, to, from) })
			total := max(sumOf(row), math.SmallestNonzeroFloat64)
			weights[axis] = append(weights[axis], vector(inputs, func(from int) float64 { return row[from] / total }))
		}
	}
	rows := newTensor(t.C, size[0], t.W).fill(func(c, y, x int) float64 { return stridedDot(t.H, weights[0][y], 1, t.plane(c)[x:], t.W) })
	return newTensor(t.C, size[0], size[1]).fill(func(c, y, x int) float64 { return stridedDot(t.W, weights[1][x], 1, rows.plane(c)[y*t.W:], 1) })
}

// blurred takes Gaussian averages over sigma pixels of the result.
func (t tensor) blurred(size [2]int, sigma float64) tensor {
	return t.resampled(size, func(axis, to, from int) float64 {
		z := (float64(to) + 0.5 - (float64(from)+0.5)*float64(size[axis])/float64([2]int{t.H, t.W}[axis])) / sigma
		return math.Exp(-z * z / 2)
	})
}

func (t tensor) plane(c int) []float64 { return t.data[c*t.H*t.W:][:t.H*t.W] }

func (t tensor) channels(first, n int) tensor {
	return tensor{device.Shape{C: n, H: t.H, W: t.W}, t.data[first*t.H*t.W:][:n*t.H*t.W]}
}

func vector(n int, f func(i int) float64) []float64 {
	return newTensor(n, 1, 1).fill(func(i, _, _ int) float64 { return f(i) }).data
}

func sumOf(x []float64) (sum float64) {
	for _, v := range x {
		sum += v
	}
	return sum
}

func meanOf(x []float64) float64 { return sumOf(x) / float64(len(x)) }
func dot(x, y []float64) float64 { return stridedDot(len(x), x, 1, y, 1) }
func normOf(x []float64) float64 { return math.Sqrt(dot(x, x)) }

func (r *reference) Crop(xv, boxv device.Value, height, width int) device.Value {
	x, box, size := r.values[xv], r.values[boxv].data, [2]int{height, width}
	return r.push(x.resampled(size, func(axis, to, from int) float64 {
		// In fractions of the image's side.
		in, out := 1/float64([2]int{x.H, x.W}[axis]), box[2+axis]/float64(size[axis])
		return max(1-math.Abs(box[axis]+(float64(to)+0.5)*out-(float64(from)+0.5)*in)/max(in, out), 0)
	}))
}

func (r *reference) Texture(xv device.Value, p *texture.Pyramid, whitening device.ParamID) device.Value {
	var statistics []float64
	image, finer := r.values[xv], tensor{}
	for i, l := range p.Levels {
		if i > 0 {
			image = image.blurred(l.Size, texture.ReduceBlur)
		}
		features := textureChannels(p, image, l.Channels)
		if l.Channels > texture.InheritedAt {
			for j, v := range finer.channels(texture.MagnitudeAt, texture.Inherited).blurred(l.Size, texture.PoolBlur).data {
				features.channels(texture.InheritedAt, texture.Inherited).data[j] = texture.InheritedGain * v
			}
		}
		statistics = append(statistics, whitenedGram(features, r.weights[whitening].data[i*texture.WhiteningSize:])...)
		for _, c := range texture.Peaked {
			statistics = append(statistics, texture.PeakWeight*slices.Min(features.plane(c)), texture.PeakWeight*slices.Max(features.plane(c)))
		}
		if l.Maps() > 0 {
			for _, first := range []int{texture.SignedAt, texture.MagnitudeAt} {
				statistics = append(statistics, features.channels(first, texture.Oriented).blurred(l.Grid, texture.MapBlur).data...)
			}
		}
		finer = features
	}
	return r.push(tensor{device.Shape{C: len(statistics), H: 1, W: 1}, statistics})
}

// textureChannels describe each pixel of a level. Those that it inherits are left zero.
func textureChannels(p *texture.Pyramid, image tensor, channels int) tensor {
	side, f := texture.KernelSide(image.C), newTensor(channels, image.H, image.W)
	for pixel := range image.H * image.W {
		row, column := pixel/image.W, pixel%image.W
		patch := newTensor(image.C, side, side).fill(func(c, i, j int) float64 {
			return image.at(c, min(max(row+i-side/2, 0), image.H-1), min(max(column+j-side/2, 0), image.W-1))
		}).data
		responses := vector(texture.Responses, func(k int) float64 {
			return float64(p.Biases[k]) + sumOf(vector(len(patch), func(i int) float64 { return float64(p.Weights[k*len(patch)+i]) * patch[i] }))
		})
		bands, tones := responses[:texture.Bands], responses[texture.Bands:]
		root := math.Pow(dot(bands, bands)/texture.Bands+texture.MinContrast*texture.MinContrast, 0.25)
		for k, v := range bands {
			f.set(texture.SignedAt+k, row, column, v/root)
			f.set(texture.MagnitudeAt+k, row, column, math.Abs(v/root))
		}
		f.set(texture.ContrastAt, row, column, root-texture.Flatness/root)
		for k, v := range tones {
			if k >= image.C {
				v = math.Abs(v)
			}
			f.set(texture.ToneAt+k, row, column, v)
		}
		y, x := float64(2*row+1)/float64(image.H)-1, float64(2*column+1)/float64(image.W)-1
		bump := func(sharpness float64) float64 { return math.Exp(-sharpness * (x*x + y*y)) }
		positions := []float64{0.5, bump(1.5) - 0.5, bump(6) - 0.15, bump(20), y / 2, x / 2, (x*x - y*y) / 2}
		for k, v := range positions[:min(len(positions), channels-texture.PositionAt)] {
			f.set(texture.PositionAt+k, row, column, v)
		}
	}
	means := vector(texture.Globals, func(k int) float64 { return meanOf(f.plane(texture.ContrastAt + k)) })
	orientation := func(k int) float64 { return 2 * meanOf(f.channels(texture.MagnitudeAt+2*k, 2).data) } // its edges and its lines
	means = append(means, orientation(0)-orientation(2), orientation(1)-orientation(3))
	f.channels(texture.GlobalAt, len(means)).fill(func(k, _, _ int) float64 { return means[k] })
	return f
}

// whitenedGram is the upper triangle of the mean of (Wf)(Wf)ᵀ over the pixels, times √2 off the diagonal.
func whitenedGram(features tensor, whitening []float64) (packed []float64) {
	n, area := features.C, features.H*features.W
	white := newTensor(n, 1, area).fill(func(c, _, p int) float64 { return stridedDot(n, whitening[c*n:], 1, features.data[p:], area) })
	for i := range n {
		packed = append(packed, dot(white.plane(i), white.plane(i))/float64(area))
		for j := i + 1; j < n; j++ {
			packed = append(packed, math.Sqrt2*dot(white.plane(i), white.plane(j))/float64(area))
		}
	}
	return packed
}

// matched is a [device.Match] of the statistics of a cohort's members with one target. p has its parameters by the names of their fields.
func matched(m device.Matching, p map[string][]float64, class, target int, cohort [][]float64) (directions [][]float64) {
	dim := len(p["Centre"])
	first := dim - len(cohort[0])
	var features [][]float64
	for _, x := range cohort {
		features = append(features, vector(dim, func(j int) float64 {
			if j < first {
				return p["Pooled"][j]
			}
			return (x[j-first] - p["Centre"][j]) * p["Gains"][j]
		}))
	}
	mismatch := vector(dim, func(j int) float64 {
		return (p["Means"][target*dim+j] - meanOf(vector(len(cohort), func(i int) float64 { return features[i][j] }))) * p["Metric"][j]
	})
	logProbability := func(f []float64) float64 {
		input := vector(dim, func(j int) float64 { return (f[j] - p["Pooled"][j]) * p["Relevance"][j] })
		odds := vector(len(p["Known"]), func(k int) float64 {
			w := p["Weights"][k*logistic.Inputs(dim):]
			return math.Exp((dot(input, w)/normOf(input) + logistic.BiasInput*w[dim]) / float64(m.Temperature))
		})
		return math.Log(odds[class] / sumOf(odds))
	}
	for _, f := range features {
		g := vector(dim, func(j int) float64 {
			return slopes(f, unit(dim, j), func(f []float64) []float64 { return []float64{logProbability(f)} })[0]
		})
		weight := min(float64(m.Classifier)*(1-math.Exp(logProbability(f))), 1) * normOf(mismatch) / normOf(g)
		if p["Known"][class] == 0 {
			weight = 0
		}
		d := vector(dim, func(j int) float64 { return (mismatch[j] + weight*g[j]) * p["Gains"][j] })[first:]
		for _, s := range m.Skews {
			d[s.At] = float64(s.Up)*max(d[s.At], 0) + float64(s.Down)*min(d[s.At], 0)
		}
		directions = append(directions, d)
	}
	return directions
}

func unit(n, i int) []float64 {
	v := make([]float64, n)
	v[i] = 1
	return v
}

// slopes are the central differences of f at x along a direction. The step is short, so that it crosses no
// kink of an absolute value or a maximum. They are off by about 1e-8.
func slopes(x, direction []float64, f func([]float64) []float64) []float64 {
	const step = 1e-7
	at := func(h float64) []float64 {
		return f(vector(len(x), func(i int) float64 { return x[i] + h*direction[i] }))
	}
	above, below := at(step), at(-step)
	return vector(len(above), func(i int) float64 { return (above[i] - below[i]) / (2 * step) })
}

// accelerate is a [device.Momentum].
func accelerate(m device.Momentum, velocity, variance []float64, g, pixels tensor, averaging float64) {
	size := [2]int{g.H, g.W}
	image := func(f func(c, y, x int) float64) tensor { return newTensor(g.C, g.H, g.W).fill(f) }
	overChannels := func(f func(c, y, x int) float64) tensor {
		return newTensor(1, g.H, g.W).fill(func(_, y, x int) float64 { return meanOf(vector(g.C, func(c int) float64 { return f(c, y, x) })) })
	}
	fine := g.blurred(size, m.Blur)
	luma := overChannels(fine.at)
	chroma := image(func(c, y, x int) float64 { return fine.at(c, y, x) - luma.at(0, y, x) }).blurred(size, m.ChromaBlur)
	weighted := image(func(c, y, x int) float64 { return luma.at(0, y, x) + float64(m.Chroma)*chroma.at(c, y, x) })
	coarse := weighted.blurred(size, m.CoarseBlur)
	smooth := image(func(c, y, x int) float64 { return weighted.at(c, y, x) + float64(m.Coarse)*coarse.at(c, y, x) })
	rms := normOf(smooth.data) / math.Sqrt(float64(g.Len()))
	d := image(func(c, y, x int) float64 { return smooth.at(c, y, x) / rms })
	for i, power := range overChannels(func(c, y, x int) float64 { return d.at(c, y, x) * d.at(c, y, x) }).blurred(size, m.Window).data {
		variance[i] += averaging * (power - variance[i])
	}
	local := pixels.blurred(size, m.CoarseBlur)
	contrast := overChannels(func(c, y, x int) float64 {
		return device.ContrastFloor + (pixels.at(c, y, x)-local.at(c, y, x))*(pixels.at(c, y, x)-local.at(c, y, x))
	}).blurred(size, m.CoarseBlur).data
	masking, mean := float64(m.Masking), meanOf(contrast)
	for i, v := range d.data {
		c := contrast[i%len(contrast)]
		mask := math.Sqrt((1 + masking) * c / (c + masking*mean))
		velocity[i] = float64(m.Decay)*velocity[i] + float64(m.Gain)*mask*v/math.Sqrt(variance[i%len(variance)]+float64(m.Epsilon))
	}
}
