package cuda

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// weightStore plans the memory of the parameters: first all of them as they are,
// the trainable ones in the order of the flat vector, then the orders in which
// matrix products read them, and ops' constant tables.
type weightStore struct {
	params  []device.Param
	raw     []int64           // bytes from the start, by parameter
	packed  map[packing]int64 // bytes from the start
	packers [][]step          // by parameter: the kernels that bring it into its orders
	tables  map[string]int64  // bytes from the start, by content
	size    int64             // bytes
}

// packing is a weight as rows of (tap, channel): of its output channels or, if
// exchanged, of its input channels.
type packing struct {
	param     device.ParamID
	exchanged bool
	format    format
}

func newWeightStore(params []device.Param) weightStore {
	w, trainable := weightStore{params: params, packed: map[packing]int64{}, packers: make([][]step, len(params)), tables: map[string]int64{}}, 0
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

// reserve returns the offset of so many new bytes.
func (w *weightStore) reserve(bytes int64) int64 {
	offset := w.size
	w.size = aligned(offset + bytes)
	return offset
}

// pack reserves room for an order of a weight [out, in, …] and returns its offset;
// equal orders share it.
func (w *weightStore) pack(p device.ParamID, exchanged bool, f format) int64 {
	if offset, ok := w.packed[packing{p, exchanged, f}]; ok {
		return offset
	}
	out, in, taps := matrix(w.params[p])
	rows, channels := out, in
	if exchanged {
		rows, channels = in, out
	}
	offset := w.reserve(int64(rows*taps*8*octets(channels)) * f.size())
	w.packed[packing{p, exchanged, f}] = offset
	w.packers[p] = append(w.packers[p], func(s *stream) {
		launch(s, "pack", blocks(out*in*taps), 0, struct {
			to, from                              driver.Address
			format, out, in, taps, exchanged, run int32
		}{s.table(offset), s.raw(p), int32(f), int32(out), int32(in), int32(taps), flag(exchanged), int32(run(channels))})
	})
	return offset
}

// table reserves room for constants and returns its offset; equal tables share it.
func (w *weightStore) table(content []byte) int64 {
	offset, ok := w.tables[string(content)]
	if !ok {
		offset = w.reserve(int64(len(content)))
		w.tables[string(content)] = offset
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
	for _, pack := range e.store.packers[p] {
		pack(s)
	}
}

func flag(b bool) int32 {
	if b {
		return 1
	}
	return 0
}
