package cuda

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// weightStore plans the memory of the parameters: first the trainable ones in the order of the flat vector, then the
// orders in which matrix products read weights, and ops' constant tables, and last the frozen ones that kernels read as they are.
type weightStore struct {
	params    []device.Param
	raw       []int64           // bytes from the start, by parameter; or packedOnly
	packed    map[packing]int64 // bytes from the start
	packers   [][]step          // by parameter: the kernels that bring it into its orders
	tables    map[string]int64  // bytes from the start, by content
	trainable int               // numbers
	size      int64             // bytes
}

// packing is a weight as rows of (tap, channel): of its output channels or, if
// exchanged, of its input channels.
type packing struct {
	param     device.ParamID
	exchanged bool
	format    format
}

// packedOnly marks a frozen weight that is not kept as it is: it is packed as it comes in.
const packedOnly = -1

func newWeightStore(params []device.Param) weightStore {
	w := weightStore{params: params, raw: make([]int64, len(params)), packed: map[packing]int64{}, packers: make([][]step, len(params)), tables: map[string]int64{}}
	for i, p := range params {
		if p.Trainable {
			w.raw[i], w.trainable = 4*int64(p.Offset), w.trainable+p.Len()
		}
	}
	w.size = aligned(4 * int64(w.trainable))
	return w
}

// placeFrozen comes last, when it is known which weights are packed.
func (w *weightStore) placeFrozen(onlyMultiplied []bool) {
	for i, p := range w.params {
		switch {
		case p.Trainable:
		case onlyMultiplied[i] && w.packers[i] != nil:
			w.raw[i] = packedOnly
		default:
			w.raw[i] = w.reserve(4 * int64(p.Len()))
		}
	}
}

// onlyMultiplied says of each parameter whether it serves only as the weight of convolutions and dense layers.
func onlyMultiplied(l *device.OpList) []bool {
	only := slices.Repeat([]bool{true}, len(l.Params()))
	for _, op := range l.Ops {
		product := false
		switch op.(type) {
		case *device.Convolution, *device.ConvolutionData, *device.Dense:
			product = true
		}
		for field, value := range reflect.Indirect(reflect.ValueOf(op)).Fields() {
			if field.Type == reflect.TypeFor[device.ParamID]() && value.Int() != int64(device.NoParam) && !(product && field.Name == "W") {
				only[value.Int()] = false
			}
		}
	}
	return only
}

// largestUpload is the most numbers that the host sends at once.
func (w *weightStore) largestUpload() int {
	largest := w.trainable
	for _, p := range w.params {
		largest = max(largest, p.Len())
	}
	for table := range w.tables {
		largest = max(largest, len(table)/4)
	}
	return largest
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
	bytes, to := packer(w.params[p], packing{p, exchanged, f})
	offset := w.reserve(bytes)
	w.packed[packing{p, exchanged, f}] = offset
	w.packers[p] = append(w.packers[p], func(s *stream) { to(s, s.table(offset)) })
	return offset
}

// packer returns the bytes of an order of a weight, and what brings the weight into it.
func packer(weight device.Param, p packing) (int64, func(s *stream, to driver.Address)) {
	out, in, taps := matrix(weight)
	rows, channels := out, in
	if p.exchanged {
		rows, channels = in, out
	}
	return int64(rows*taps*8*chunks(channels)) * p.format.size(), func(s *stream, to driver.Address) {
		launch(s, "pack", blocks(out*in*taps), 0, struct {
			to, from                              driver.Address
			format, out, in, taps, exchanged, run int32
		}{to, s.raw(p.param), int32(p.format), int32(out), int32(in), int32(taps), flag(p.exchanged), int32(run(channels))})
	}
}

// packed returns what finds an order of a weight, just before the product that reads it.
//
// A gradient needs each weight in two orders. In bfloat16 these take what float32 takes for one. In float32, a network
// too large for memory twice keeps its frozen weights as they are, and packs each anew into the stream's scratch.
func (c *compiler) packed(weight device.ParamID, exchanged bool, f format) func(*stream) driver.Address {
	param := c.store.params[weight]
	if !c.list.Borrows || param.Trainable || c.gpu.Precision == BFloat16 || c.list.Mode != device.PerExample {
		offset := c.store.pack(weight, exchanged, f)
		return func(s *stream) driver.Address { return s.table(offset) }
	}
	bytes, to := packer(param, packing{weight, exchanged, f})
	c.scratch = max(c.scratch, bytes) // per-example gradients keep nothing there from op to op
	return func(s *stream) driver.Address {
		to(s, s.scratch)
		return s.scratch
	}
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

// raw returns where a parameter lies as it is; 0 if it is absent. One that is only packed lies in the buffer of
// uploads while that happens.
func (s *stream) raw(p device.ParamID) driver.Address {
	switch e := s.executable; {
	case p == device.NoParam:
		return 0
	case e.store.raw[p] != packedOnly:
		return s.table(e.store.raw[p])
	case s != e.upload:
		s.check(fmt.Errorf("cuda: a kernel reads %q as it is, which is only kept packed", e.store.params[p].Name))
	}
	return s.in.gpu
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
