package cpu

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// storedLayer is where the parameters of a layer lie as they are.
type storedLayer struct{ w, bias weights }

func (c *compiler) stored(l layer) storedLayer { return storedLayer{c.raw(l.w), c.raw(l.bias)} }

func (l storedLayer) in(store []float32) kernel.Layer {
	return kernel.Layer{W: l.w.in(store), Bias: l.bias.in(store)}
}

// joinedWeights is a joinedLayer with the places of its two.
type joinedWeights struct {
	joinedLayer
	outerAt, innerAt storedLayer
}

func (c *compiler) joinedWeights() (all []joinedWeights) {
	for _, j := range c.list.joined {
		all = append(all, joinedWeights{j, c.stored(j.outer), c.stored(j.inner)})
	}
	return all
}

// join sets the joined layers of which a parameter has changed, once all of theirs are set.
func (e *executable) join(changed func(device.ParamID) bool) {
	var room []float32
	for _, j := range e.joined {
		sources := []device.ParamID{j.outer.w, j.outer.bias, j.inner.w, j.inner.bias}
		if !slices.ContainsFunc(sources, changed) || slices.ContainsFunc(sources, func(p device.ParamID) bool { return !e.set[p] }) {
			continue
		}
		size := j.N * j.N
		room = slices.Grow(room[:0], size+j.N+j.ScratchLen())
		room = room[:cap(room)]
		l := kernel.Layer{W: room[:size], Bias: room[size:][:j.N]}
		j.Join(l, j.outerAt.in(e.store.data), j.innerAt.in(e.store.data), room[size+j.N:])
		e.store.pack(j.w, l.W)
		e.store.pack(j.bias, l.Bias)
	}
}

func (c *compiler) joinedBackward(j joinedLayer) step {
	gradient := func(l layer) func(*stream) kernel.Layer {
		w, bias := c.summed(l.w), c.summed(l.bias)
		return func(s *stream) kernel.Layer { return kernel.Layer{W: w(s), Bias: bias(s)} }
	}
	dJoined, dOuter, dInner := gradient(j.layer), gradient(j.outer), gradient(j.inner)
	outer, inner := c.stored(j.outer), c.stored(j.inner)
	c.scratch = max(c.scratch, j.ScratchLen())
	return func(s *stream) {
		d := dJoined(s)
		j.Backward(dOuter(s), dInner(s), d, outer.in(s.weights), inner.in(s.weights), s.scratch)
		clear(d.W)
		clear(d.Bias)
	}
}
