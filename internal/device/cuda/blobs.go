package cuda

import (
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// blobsArgs are kernels' Search.
type blobsArgs struct {
	y, x, planes                               planesArgs
	weights, probes                            driver.Address
	channels, height, width, circles, ofCircle int32
	evenness                                   float32
}

func (w *workspace) blobs(o *device.Blobs) {
	x := w.planes(o.X)
	planes := w.reserve(device.Shape{C: len(o.Planes), H: x.H, W: x.W})
	weights, probes := w.store.table(asBytes(slices.Concat(o.Planes...))), w.store.table(asBytes(slices.Concat(o.Circles...)))
	args := func(s *stream) blobsArgs {
		return blobsArgs{
			w.planes(o.Y).of(s), x.of(s), planes.of(s), s.table(weights), s.table(probes),
			int32(x.C), int32(x.H), int32(x.W), int32(len(o.Circles)), int32(len(o.Circles[0])), o.Evenness,
		}
	}
	enqueue(w, "blob_planes", len(o.Planes), 0, args)
	enqueue(w, "blob_search", len(o.Planes)*len(o.Circles), blockSharedBytes, args)
}
