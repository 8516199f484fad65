package cpu

import (
	"fmt"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
)

// packing is one order of a convolution's weights, see [kernel.PackConv].
type packing struct {
	param             device.ParamID
	cout, cin, kernel int
	taps              []int32 // kernel positions; nil for the values as they are
	transposed        bool
	tiled             kernel.TiledConv // with a Tiling, the parameter is a part of its weights
	part              kernel.TiledPart
	linear            kernel.Linear    // unless zero, the parameter is its weights
	int8              kernel.Int8Dense // likewise
	columns           []int            // unless nil, only this one of each row is kept
}

// weightStore holds every parameter in each of the orders that the list's
// kernels read.
type weightStore struct {
	params []device.Param
	uses   [][]packedUse // by parameter
	byKey  map[string]weights
	data   []float32
	size   int
	// borrowed are the caller's values of the parameters that convolutions read unpacked.
	borrowed map[device.ParamID][]float32
}

type packedUse struct {
	packing
	at weights
}

// weights is a place in a weightStore; the zero value is an absent parameter.
type weights struct{ offset, size int }

func (w weights) of(s *stream) []float32 { return w.in(s.weights) }

func (w weights) in(store []float32) []float32 {
	if w.size == 0 {
		return nil
	}
	return store[w.offset : w.offset+w.size]
}

// pack reserves room for an order of weights; equal orders share it.
func (c *compiler) pack(p packing) weights {
	return c.store.reserve(p, kernel.PackedLen(p.cout, p.cin, len(p.taps)))
}

// raw reserves room for a parameter as it is.
func (c *compiler) raw(p device.ParamID) weights {
	if p == device.NoParam {
		return weights{}
	}
	return c.store.reserve(packing{param: p}, c.store.params[p].Len())
}

func (w *weightStore) reserve(p packing, n int) weights {
	key := fmt.Sprintf("%+v", p)
	if at, ok := w.byKey[key]; ok {
		return at
	}
	if w.byKey == nil {
		w.byKey = map[string]weights{}
	}
	at := w.room(n)
	w.byKey[key] = at
	w.use(p, at)
	return at
}

func (w *weightStore) use(p packing, at weights) {
	w.uses[p.param] = append(w.uses[p.param], packedUse{p, at})
}

// room reserves n floats, aligned like a cache line.
func (w *weightStore) room(n int) weights {
	at := weights{w.size, n}
	w.size += (n + lanes - 1) / lanes * lanes
	return at
}

// pack stores a parameter in all its orders.
func (w *weightStore) pack(p device.ParamID, values []float32) {
	if _, ok := w.borrowed[p]; ok {
		w.borrowed[p] = values
	}
	for _, u := range w.uses[p] {
		dst := u.at.in(w.data)
		switch {
		case u.tiled.Tiling != nil:
			u.tiled.Pack(dst, values, u.part)
		case u.linear.In > 0:
			u.linear.Pack(dst, values)
		case u.int8.In > 0:
			u.int8.Pack(dst, values, u.transposed)
		case u.columns != nil:
			for row, column := range u.columns {
				dst[row] = values[row*(len(values)/len(dst))+column]
			}
		case u.taps == nil:
			copy(dst, values)
		default:
			kernel.PackConv(dst, values, u.cout, u.cin, u.taps, u.kernel, u.transposed)
		}
	}
}
