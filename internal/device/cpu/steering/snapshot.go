package steering

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/texture"
)

// A Snapshot holds the half of an image's channels from which the others follow quickly, for each level.
type Snapshot []struct {
	summary
	values []float32
}

func (a *layer) kept() [][]float32 {
	inherited := a.features[min(a.Channels, texture.InheritedAt)*a.stride:]
	return [][]float32{a.features[:texture.Bands*a.stride], a.responses, a.root, a.gain, inherited}
}

// NewSnapshot has room for one image.
func (e *Extractor) NewSnapshot() Snapshot {
	s := make(Snapshot, len(e.layers))
	for i, a := range e.layers {
		s[i].values = slices.Concat(a.kept()...)
	}
	return s
}

// Prefetch lets the following Statistics or Gradient bring a snapshot into the cache.
func (e *Extractor) Prefetch(s Snapshot) {
	for i, a := range e.layers {
		a.next = s[i].values
	}
}

// Save keeps the described image.
func (e *Extractor) Save(s Snapshot) {
	for i, a := range e.layers {
		s[i].summary = a.summary
		rest := s[i].values
		for _, part := range a.kept() {
			rest = rest[copy(rest, part):]
		}
	}
}

// Restore has the effect of describing the saved image again.
func (e *Extractor) Restore(s Snapshot) {
	for i, a := range e.layers {
		a.summary = s[i].summary
		rest := s[i].values
		for _, part := range a.kept() {
			rest = rest[copy(part, rest):]
		}
		signed := a.features[:texture.Bands*a.stride]
		kernel.MultiplySign(a.features[texture.MagnitudeAt*a.stride:][:len(signed)], signed, signed)
		a.setTones()
		a.setGlobals()
	}
}
