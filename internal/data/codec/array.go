package codec

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"math"
)

// An Array is a volume in memory, by slice, row and column. Its first axis counts as the one that crosses the axial
// plane, its second the coronal and its third the sagittal. Every slice lies as numpy's indexing gives it.
type Array struct {
	Depth, Height, Width int
	// Bytes are the voxels if they run from black to white. Otherwise Values has them, and they need a window.
	Bytes  []uint8
	Values []float64
}

// Cut returns the declared slices, as UseSlices does for a file.
func (a Array) Cut(s Slices) ([]Image, error) {
	h := niftiHeader{
		order: binary.LittleEndian, dims: [3]int{a.Width, a.Height, a.Depth}, voxel: numberType{'u', 1}, slope: 1,
		directions: [3][3]float64{{-1, 0, 0}, {0, -1, 0}, {0, 0, -1}},
	}
	voxels := a.Bytes
	if a.Values != nil {
		h.voxel = numberType{'f', 8}
		for _, v := range a.Values {
			voxels = binary.LittleEndian.AppendUint64(voxels, math.Float64bits(v))
		}
	}
	m := lease{volume: true}
	defer m.release()
	stacks, err := h.read(bufio.NewReader(bytes.NewReader(voxels)), Input{}, s, &m)
	if err != nil {
		return nil, err
	}
	return useStacks(stacks, Input{}, s, func(p Image) (Image, error) { return p, nil })
}
