package latent

import (
	"slices"

	"github.com/dploda/dploda/dp/clip"
)

// maxCacheBytes bounds a Cache. Images beyond it have their features computed in every round.
const maxCacheBytes = 128 << 20

// A Cache keeps images' features from round to round: they take most of a contribution's time, and
// depend only on what the first two rounds decide. Different images may contribute at once.
type Cache struct {
	mixture  *Mixture
	key      []float32   // the part of the state that features depend on
	features [][]float32 // by image
}

// NewCache returns a cache of the features of so many images.
func NewCache(m *Mixture, images int) *Cache {
	return &Cache{mixture: m, features: make([][]float32, min(images, maxCacheBytes/(4*m.features())))}
}

// SetState sets the state of the cache's mixture.
func (c *Cache) SetState(state []byte) error {
	m := c.mixture
	err := m.SetState(state)
	if key := slices.Concat(m.colours, m.templates, m.oriented); !slices.Equal(key, c.key) {
		c.key = key
		clear(c.features)
	}
	return err
}

// Contribute is [Mixture.Contribute] for an image, whose values it asks for only if it needs them.
func (c *Cache) Contribute(dst *clip.Vector, image, class int, values func() []float32) {
	m := c.mixture
	if m.stage(int(m.round[0])) <= classStage || image >= len(c.features) {
		m.Contribute(dst, values(), class)
		return
	}
	if c.features[image] == nil {
		c.features[image] = m.observe(values(), class).features
	}
	m.add(dst, observation{features: c.features[image]}, class)
}
