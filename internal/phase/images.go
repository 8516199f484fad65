package phase

import (
	"slices"
	"sync/atomic"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/numeric/resample"
	"github.com/dploda/dploda/model/diffusion"
	"github.com/dploda/dploda/model/pretrained"
)

// Thumbnails are the worker's images as the base's network takes them.
func (w *Worker) Thumbnails(base *pretrained.Base) dataset.Dataset {
	from, to := base.Codec().Image, base.Thumbnails().Codec().Image
	if from == to {
		return w.Data
	}
	return thumbnails{w.Data, resample.New(from, to.H, to.W)}
}

type thumbnails struct {
	dataset.Dataset
	*resample.Scaler
}

func (t thumbnails) Shape() (c, h, w int) { return t.To.C, t.To.H, t.To.W }

func (t thumbnails) Image(i int) []uint8 {
	values, pixels := make([]float32, t.To.Len()), make([]uint8, t.To.Len())
	resample.Scale(t.Scaler, values, Levels(t.Dataset.Image(i)))
	diffusion.Bytes(pixels, values)
	return pixels
}

// Levels are an image's values from -1 to 1.
func Levels(pixels []uint8) []float32 {
	values := make([]float32, len(pixels))
	diffusion.Levels(values, pixels)
	return values
}

// Subsample returns at most n of a unit's images or studies, evenly spaced. The choice shifts with each step.
func Subsample[T any](images []T, n, step int) []T {
	some := make([]T, min(n, len(images)))
	for i := range some {
		some[i] = images[(i*len(images)/len(some)+step)%len(images)]
	}
	return some
}

// A Cache keeps each image's features between steps, for as many images as fit its size. Threads may
// share it, since an image belongs to one unit.
type Cache[T any] struct {
	key     []float32
	entries [][]T
	size    int64        // in entries
	used    atomic.Int64 // in entries; it keeps counting those that did not fit
}

// CacheBytes is the most that a Cache holds.
const CacheBytes = 600 << 20

// CacheSize returns the most bytes that a Cache can grow to, given the bytes of one entry. With units of several images
// the number of images is private, so it assumes a full cache.
func (r *Run) CacheSize(bytes int) int64 {
	if r.Spec.Data.Grouped() {
		return CacheBytes
	}
	return min(int64(r.Spec.Nominal())*int64(bytes), CacheBytes)
}

// NewCache returns an empty cache, given the number of images and the bytes of one entry.
func NewCache[T any](images, bytes int) *Cache[T] {
	return &Cache[T]{entries: make([][]T, images), size: int64(CacheBytes / bytes)}
}

// SetKey empties the cache if the parameters on which features depend have changed.
func (c *Cache[T]) SetKey(parameters ...[]float32) {
	if key := slices.Concat(parameters...); !slices.Equal(key, c.key) {
		c.Drop()
		c.key = key
	}
}

// Drop implements worker.Dropper.
func (c *Cache[T]) Drop() {
	for _, entry := range c.entries {
		clear(entry)
	}
	clear(c.entries)
	c.used.Store(0)
}

// Has reports that Get would compute nothing.
func (c *Cache[T]) Has(image int) bool { return c.entries[image] != nil }

// Get returns an image's features, which the caller must not change.
func (c *Cache[T]) Get(image int, compute func() []T) []T {
	if c.Has(image) {
		return c.entries[image]
	}
	entry := compute()
	if c.used.Add(1) <= c.size {
		c.entries[image] = entry
	}
	return entry
}
