package cuda

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// weightStore plans the memory of the parameters: first all of them as they are,
// the trainable ones in the order of the flat vector, then the orders in which
// matrix products read them, and ops' constant tables.
type weightStore struct {
	params []device.Param
	raw    []int64 // bytes from the start, by parameter
	packed []packing
	tables map[string]int64 // bytes from the start, by content
	size   int64            // bytes
}

// packing is a weight as rows of (tap, channel): of its output channels or, if
// exchanged, of its input channels.
type packing struct {
	param     device.ParamID
	exchanged bool
	format    format
	offset    int64
}

func newWeightStore(params []device.Param) weightStore {
	w, trainable := weightStore{params: params, tables: map[string]int64{}}, 0
	for _, p := range w.params {
		if p.Trainable {
			trainable += p.Len()
		}
	}
	at := int64(trainable)
	for _, p := range w.params {
		if p.Trainable {
			w.raw = append(w.raw, 4*int64(p.Offset))
			continue
		}
		w.raw = append(w.raw, 4*at)
		at += int64(p.Len())
	}
	w.size = aligned(4 * at)
	return w
}

func aligned(bytes int64) int64 { return (bytes + 255) / 256 * 256 }

// pack reserves room for an order of a weight [out, in, …] and returns its offset;
// equal orders share it.
func (w *weightStore) pack(p device.ParamID, exchanged bool, f format) int64 {
	for _, q := range w.packed {
		if q.param == p && q.exchanged == exchanged && q.format == f {
			return q.offset
		}
	}
	q := packing{p, exchanged, f, w.size}
	w.packed = append(w.packed, q)
	out, in, taps := matrix(w.params[p])
	if exchanged {
		out, in = in, out
	}
	w.size = aligned(w.size + int64(out*taps*8*octets(in))*f.size())
	return q.offset
}

// table reserves room for constants and returns its offset; equal tables share it.
func (w *weightStore) table(content []byte) int64 {
	offset, ok := w.tables[string(content)]
	if !ok {
		offset = w.size
		w.tables[string(content)], w.size = offset, aligned(offset+int64(len(content)))
	}
	return offset
}

func (s *stream) table(offset int64) driver.Address {
	return s.executable.weights + driver.Address(offset)
}

// matrix is a weight's output and input channels and taps.
func matrix(p device.Param) (out, in, taps int) {
	return p.Dims[0], p.Dims[1], p.Len() / (p.Dims[0] * p.Dims[1])
}

// raw returns where a parameter lies as it is; 0 if it is absent.
func (s *stream) raw(p device.ParamID) driver.Address {
	if p == device.NoParam {
		return 0
	}
	return s.executable.weights + driver.Address(s.executable.store.raw[p])
}

// packAll puts the kernels into a stream that bring a parameter into all of its
// orders.
func (e *executable) packAll(s *stream, p device.ParamID) {
	for _, q := range e.store.packed {
		if q.param != p {
			continue
		}
		out, in, taps := matrix(e.store.params[p])
		channels := in
		if q.exchanged {
			channels = out
		}
		launch(s, "pack", blocks(out*in*taps), 0, struct {
			to, from                              driver.Address
			format, out, in, taps, exchanged, run int32
		}{e.weights + driver.Address(q.offset), e.weights + driver.Address(e.store.raw[p]), int32(q.format), int32(out), int32(in), int32(taps), flag(q.exchanged), int32(run(channels))})
	}
}

func flag(b bool) int32 {
	if b {
		return 1
	}
	return 0
}
