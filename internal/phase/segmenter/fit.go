package segmenter

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/numeric/optim"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/internal/device/numeric/warp"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
)

// A training takes about 11 processor seconds.
const (
	maxPairs     = 1000
	batchSize    = 16
	maxSteps     = 500
	maxEpochs    = 50
	warmUp       = 20
	learningRate = 0.01
)

// A pair is an image at the network's input size, and the share of each output cell that each kind covers.
type pair struct{ image, cover []float32 }

// Fit returns the file of a segmenter, with the same bits on every machine.
func (s Spec) Fit(ctx context.Context, images dataset.Dataset, annotation func(image int) regions.Annotation) ([]byte, error) {
	list, err := s.gradient()
	if err != nil {
		return nil, err
	}
	fitted := s.empty(list.Trainable())
	if err := fitted.fit(ctx, list, images, annotation); err != nil {
		return nil, err
	}
	return safetensors.Encode(fitted.tensors(), map[string]string{"format": format})
}

func (s *Segmenter) fit(ctx context.Context, list *device.OpList, images dataset.Dataset, annotation func(int) regions.Annotation) error {
	n := min(images.Len(), maxPairs)
	pairs, masks, mean := make([]pair, n), make([][]uint8, n), make([]float32, s.output().Len())
	reduce := resample.New(s.enlarge.To, s.output().H, s.output().W)
	for i := range pairs {
		if err := ctx.Err(); err != nil {
			return err
		}
		masks[i] = annotation(i).Mask
		pairs[i] = pair{s.planes(images.Image(i)), cover(reduce, masks[i])}
		linalg.AddScaled(mean, 1/float32(n), pairs[i].cover)
	}
	s.fitSizes(masks)
	s.fitFixed(masks, mean)
	return s.train(ctx, list, pairs, mean)
}

func cover(reduce *resample.Scaler, mask []uint8) []float32 {
	planes, cover := make([]uint8, reduce.From.Len()), make([]float32, reduce.To.Len())
	for i, v := range mask {
		if v > 0 {
			planes[int(v-1)*len(mask)+i] = 1
		}
	}
	resample.Scale(reduce, cover, planes)
	for i, v := range cover {
		cover[i] = min(max(v, 0), 1)
	}
	return cover
}

func (s *Segmenter) fitSizes(masks [][]uint8) {
	sizes := make([][]float32, len(s.typical))
	for _, mask := range masks {
		for k, o := range s.compare(mask, mask) {
			if o.shared > 0 {
				sizes[k] = append(sizes[k], float32(o.shared))
			}
		}
	}
	for k, all := range sizes {
		if s.typical[k] = 1; all != nil {
			s.typical[k] = linalg.Select(all, len(all)/2)
		}
	}
}

// fitFixed cuts the mean mask at the level that scores best.
func (s *Segmenter) fitFixed(masks [][]uint8, mean []float32) {
	const levels, judges = 12, 256
	best, all := float32(-1), len(s.Kinds)
	for level := 1; level < levels; level++ {
		scores, cut := slices.Clone(mean), float32(slices.Max(mean)*float32(level))/levels
		for i := range scores {
			scores[i] -= cut
		}
		fixed, sum := s.mask(scores), make([]float32, moments)
		for _, mask := range masks[:min(len(masks), judges)] {
			o := s.compare(fixed, mask)[all]
			o.addTo(sum, o.weight(s.typical[all]))
		}
		if dice := sum[hit] / max(sum[hit]+sum[miss], 1); dice > best {
			best, s.fixed = dice, scores
		}
	}
}

func (s *Segmenter) train(ctx context.Context, list *device.OpList, pairs []pair, mean []float32) error {
	random := draws.New(draws.SeedKey(0, "segmenter"))
	matrices := s.initialise(list, random.Stream(0, 0, draws.Init))
	optimizer, err := optim.NewMuon(len(s.weights), matrices, optim.DefaultAdam())
	if err != nil {
		return err
	}
	exe, runner, err := compile(list, 1)
	if err != nil {
		return err
	}
	// A rare kind weighs more, since the best Dice takes pixels that are less likely than not to be inside.
	cells := s.output().H * s.output().W
	var emphasis []float32
	for plane := range slices.Chunk(mean, cells) {
		emphasis = append(emphasis, linalg.Sqrt(linalg.Sqrt(float32(cells)/max(linalg.Sum(plane), 0.1))))
	}
	steps, gradient := min(maxSteps, maxEpochs*len(pairs)/batchSize), make([]float32, len(s.weights))
	for step := range steps {
		load := func(stream device.Stream, lane, i int) error {
			n := step*batchSize + i
			random := random.Stream(uint64(n), 0, draws.Augment)
			p, outside := s.distort(pairs[random.Intn(len(pairs))], random), make([]float32, len(mean))
			for j, c := range p.cover {
				p.cover[j], outside[j] = linalg.Sqrt(max(c, 0)*emphasis[j/cells]), linalg.Sqrt(max(1-c, 0))
			}
			return cmp.Or(stream.SetInput(imageInput, lane, p.image), stream.SetInput(insideInput, lane, p.cover),
				stream.SetInput(outsideInput, lane, outside), stream.SetInput(weightInput, lane, []float32{1}))
		}
		rate := learningRate * min(float32(step+1)/warmUp, float32(steps-step)/float32(steps))
		if err := cmp.Or(exe.SetTrainable(s.weights), runner.Gradient(ctx, gradient, batchSize, load, nil, nil), optimizer.Step(s.weights, gradient, rate)); err != nil {
			return err
		}
	}
	return nil
}

// initialise returns the hidden layers' weight matrices.
func (s *Segmenter) initialise(list *device.OpList, random *draws.Stream) (matrices []optim.Matrix) {
	for _, p := range list.Params() {
		values := s.weights[p.Offset:][:p.Len()]
		if strings.HasPrefix(p.Name, "gain") {
			linalg.Fill(values, 1)
		} else if len(p.Dims) > 1 {
			m := optim.Matrix{Offset: p.Offset, Rows: p.Dims[0], Cols: p.Len() / p.Dims[0]}
			random.Normals(values)
			linalg.Scale(values, 0.6/linalg.Sqrt(float32(m.Cols)))
			matrices = append(matrices, m)
		}
	}
	linalg.Fill(s.weights[len(s.weights)-len(s.Kinds):], -1) // the last bias: most pixels are outside
	return matrices[:len(matrices)-1]
}

// distort maps a pair by a random affinity, and changes the gain of its channels.
func (s *Segmenter) distort(p pair, random *draws.Stream) pair {
	var m [6]float32
	random.Normals(m[:])
	linalg.Scale(m[:], 0.1)
	m[0], m[4] = m[0]+1, m[4]+1
	if len(s.Kinds) == 1 && random.Intn(2) == 0 { // no mirroring with several kinds: two may be a left and a right organ
		m[0], m[3] = -m[0], -m[3]
	}
	apply := func(planes []float32, side int) []float32 {
		mapped, centre, half := make([]float32, len(planes)), float32(float32(side-1)/2), float32(side/2)
		warp.Bilinear(mapped, planes, side, side, func(y int, xs, ys []float32) {
			v := float32(y) - centre
			for x := range xs {
				u := float32(x) - centre
				xs[x] = float32(m[0]*u) + float32(m[1]*v) + float32(m[2]*half) + centre
				ys[x] = float32(m[3]*u) + float32(m[4]*v) + float32(m[5]*half) + centre
			}
		})
		return mapped
	}
	p = pair{apply(p.image, s.input().H), apply(p.cover, s.output().H)}
	brightness := float32(0.15 * random.Normal())
	for channel := range slices.Chunk(p.image, len(p.image)/s.Shape.C) {
		gain := linalg.Exp(brightness + float32(0.03*random.Normal()))
		for i, v := range channel {
			channel[i] = float32((v+1)*gain) - 1
		}
	}
	return p
}
