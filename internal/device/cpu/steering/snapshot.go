package steering

import (
	"slices"

	"github.com/dploda/dploda/internal/device/cpu/kernel"
	"github.com/dploda/dploda/internal/device/texture"
)

// A Snapshot holds, for each level of an image, what takes longer to compute again than to load.
type Snapshot []struct {
	summary
	values []float32
}

// kept are the inherited channels, and the level's image or, if that is one strip, the half of the channels from which the others follow quickly.
func (a *layer) kept() [][]float32 {
	inherited := a.features[min(a.Channels, texture.InheritedAt)*a.stride:]
	if a.strips() > 1 {
		return [][]float32{a.reduced, inherited}
	}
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

// Prefetch lets the following Statistics or Gradient bring a snapshot and a vector of statistics into the cache.
func (e *Extractor) Prefetch(s Snapshot, statistics []float32) {
	for i, a := range e.layers {
		if a.strips() == 1 { // a larger level would evict them
			a.next = append(a.next[:0], statistics[a.At:a.MapsAt()+a.Maps()*a.Grid[0]*a.Grid[1]], s[i].values)
		}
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
func (e *Extractor) Restore(s Snapshot, image []float32) {
	for i, a := range e.layers {
		a.summary = s[i].summary
		rest := s[i].values
		for _, part := range a.kept() {
			rest = rest[copy(part, rest):]
		}
		if i > 0 {
			image = a.reduced
		}
		if a.strips() > 1 {
			a.filter(image)
		} else {
			signed := a.features[:texture.Bands*a.stride]
			kernel.MultiplySign(a.features[texture.MagnitudeAt*a.stride:][:len(signed)], signed, signed)
			a.setTones(0, a.area)
		}
		a.setGlobals()
	}
}
