package textures

import (
	"context"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/device/texture"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase/statistics"
)

// Source: trials on the sets of tools/suite.py.
const (
	// ridge is added to the Gram matrices' eigenvalues before they are inverted.
	ridge = 0.012
	// eigenNoise is the share of the noise at which a Gram matrix's eigenvalues are shrunk.
	eigenNoise = 0.9
	// priorImages give the first centre and gains, which few units can hardly improve on.
	priorImages = 32
)

// Prior implements statistics.Kind. It also sets the first whitening.
func (f *Features) Prior(_ *vit.Model, centre, deviations []float32) (radius float32, _ error) {
	for _, b := range f.Blocks {
		for i := range b.Side {
			f.whitening[b.Level*texture.WhiteningSize+i*b.Side+i] = 1
		}
	}
	images, random := make([]statistics.Example, priorImages), draws.New(draws.SeedKey(0, "guide")).Stream(0, 0, draws.Init)
	for i := range images {
		images[i].Image = statistics.DeadLeaves(f.image, random)
	}
	eachImage := func(use func(centred []float32)) error {
		e, err := statistics.NewExtractor(f, f.image, nil, cpu.New(), 1)
		if err != nil {
			return err
		}
		vectors, err := e.Extract(context.Background(), len(images), func(i int) statistics.Example { return images[i] })
		for _, v := range vectors {
			linalg.AddScaled(v, -1, centre)
			use(v)
		}
		return err
	}
	mean := make([]float32, len(centre))
	if err := eachImage(func(v []float32) { linalg.AddScaled(mean, 1.0/priorImages, v) }); err != nil {
		return 0, err
	}
	f.Recentre(centre, f.Structure().Symmetric(mean), 0)
	err := eachImage(func(v []float32) {
		linalg.Rectify(v)
		linalg.AddScaled(deviations, 1.0/priorImages, v)
		radius += float32(linalg.Norm(v) / priorImages)
	})
	return radius, err
}

// Recentre moves the centre by what stands out of the noise in the mean features, and whitens the Gram
// matrices by the new centre, as CoinPress does (Biswas et al. 2020).
func (f *Features) Recentre(centre, mean []float32, noise float32) {
	symmetric := f.Structure().Symmetric(mean)
	for _, b := range f.Blocks {
		if n, sure := b.Side, symmetric[b.From:b.To]; n > 0 { // large eigenvalues are surer than single values
			linalg.Pack(sure, linalg.Shrink(linalg.Unpack(sure, n), make([]float32, n*n), n, eigenNoise*noise), n)
			linalg.AddScaled(centre[b.From:b.To], 1, sure)
			linalg.AddScaled(mean[b.From:b.To], -1, sure)
		}
	}
	f.Structure().Denoise([][]float32{mean}, []float32{noise})
	linalg.AddScaled(centre, 1, mean)

	// A symmetric whitening keeps the statistics' structure.
	symmetric, scratch := f.Structure().Symmetric(centre), make([]float32, 2*texture.WhiteningSize)
	for _, b := range f.Blocks {
		if b.Statistic != texture.Gram {
			continue
		}
		n, centre := b.Side, centre[b.From:b.To]
		gram, even, whitening := linalg.Unpack(centre, n), linalg.Unpack(symmetric[b.From:b.To], n), f.whitening[b.Level*texture.WhiteningSize:][:n*n]
		inverse := linalg.MapEigenvalues(whitening, n, func(v float32) float32 { return 1 / v })
		linalg.Congruence(gram, inverse, scratch, n)
		linalg.Congruence(even, inverse, scratch, n)
		copy(whitening, linalg.MapEigenvalues(even, n, func(v float32) float32 { return 1 / linalg.Sqrt(linalg.Abs(v)+ridge) }))
		linalg.Congruence(gram, whitening, scratch, n)
		linalg.Pack(centre, linalg.MapEigenvalues(gram, n, func(v float32) float32 { return max(v, 0) }), n)
	}
}
