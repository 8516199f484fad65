package sampling

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// keep copies the images of the folder's earlier sampling into parts of this one. Saving sample.json
// is the commit: a process that is killed before leaves the earlier sampling whole.
func (f *sampling) keep(ctx context.Context, known *results.Sampled, finish bool, obs watch.Observer) error {
	obs.Stage("keep the images that are there")
	earlier := &sampling{Sampled: known, path: f.path, store: f.store}
	g, err := f.generator(known)
	if err != nil {
		return err
	}
	var source parts.Source
	if known.Complete {
		f.Kept, source = known.Sample.Images, earlier.written(ctx, g, obs)
	} else {
		set := earlier.newParts(g)
		if err := set.Scan(ctx, obs); err != nil {
			return err
		}
		if source = set.All; finish {
			if set.Stored() == 0 {
				return fmt.Errorf("%s has no images yet: leave --finish out", f.path)
			}
			f.planned = f.Sample.Images
			truncate(f.Sampled, max(set.EarlyEnd(), f.Kept)) // the kept images may have annotations
		}
	}
	if f.Sample.Unrounded && (known.Complete || !known.Sample.Unrounded) { // what is there has been rounded
		obs.Note("formats of 16 bits need the unrounded pixels, so the images that are there are drawn again")
		source = func(func(int, []uint8, []float32) error) error { return nil }
	}
	if g, err = f.countOrigins(); err != nil {
		return err
	}
	set := f.newParts(g)
	if err := set.Copy(ctx, source); err != nil {
		return err
	}
	if err := f.save(); err != nil {
		return err
	}
	return set.Scan(ctx, watch.Quiet{}) // removes the earlier parts
}

// written returns the images of a complete folder, from the first of its formats that is undamaged.
func (f *sampling) written(ctx context.Context, g *sampler.Generator, obs watch.Observer) parts.Source {
	return func(visit func(int, []uint8, []float32) error) error {
		for _, format := range losslessFormats {
			if !slices.Contains(f.Formats, format) {
				continue
			}
			err := readFormat(f.path, format, f.layout(g), func([]uint8) error { return ctx.Err() }) // checksums come last
			if err == nil || ctx.Err() != nil {
				return f.readLabelled(ctx, format, g, visit)
			}
			obs.Note(fmt.Sprintf("no images are kept from %s: %v", filepath.Join(f.path, formatFile[format]), err))
		}
		return nil
	}
}

// readLabelled computes soft labels again, since the stored ones were balanced for the smaller set.
func (f *sampling) readLabelled(ctx context.Context, format string, g *sampler.Generator, visit func(int, []uint8, []float32) error) error {
	label := sampler.LabelFunc(func(context.Context, *sampler.Generator, int, []uint8) ([]float32, error) { return nil, nil })
	if labeler, ok := sampler.First[sampler.Labeler](g); ok {
		var err error
		if label, err = labeler.Labels(g); err != nil {
			return err
		}
	}
	first, batch := 0, []uint8(nil)
	return readFormat(f.path, format, f.layout(g), func(image []uint8) error {
		batch = append(batch, image...)
		n := len(batch) / f.size()
		if n < f.inPart() && first+n < f.Sample.Images {
			return nil
		}
		labels, err := label(ctx, g, first, batch)
		for k := 0; k < n && err == nil; k++ {
			err = visit(first+k, batch[k*f.size():][:f.size()], labels[k*g.LabelSize():][:g.LabelSize()])
		}
		first, batch = first+n, batch[:0]
		return err
	})
}
