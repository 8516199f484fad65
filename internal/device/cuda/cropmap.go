package cuda

import "github.com/dploda/dploda/internal/device"

// cropMapArgs are kernels' Cropping.
type cropMapArgs struct {
	y, x, box, cosines, tokens planesArgs
	frequencies, grid          [2]int32
	channels, cohort, whole    int32
	contrast                   float32
}

func (w *workspace) cropMap(o *device.CropMap) {
	w.splitsSum = w.splitsSum || w.pass < w.batch && w.pass%o.Cohort != 0
	y := w.planes(o.Y)
	cosines, tokens := w.vector(o.Grid[0]*o.Frequencies[0]+o.Grid[1]*o.Frequencies[1]), w.vector(y.C)
	channels := y.C / (o.Grid[0] * o.Grid[1])
	args := func(s *stream) cropMapArgs {
		return cropMapArgs{
			y.of(s), w.planes(o.X).of(s), w.planes(o.Box).of(s), cosines.of(s), tokens.of(s),
			[2]int32{int32(o.Frequencies[0]), int32(o.Frequencies[1])}, [2]int32{int32(o.Grid[0]), int32(o.Grid[1])},
			int32(channels), int32(o.Cohort), int32(w.pass - w.pass%o.Cohort), o.Contrast,
		}
	}
	enqueue(w, "map_cosines", blocksFor(cosines.C), 0, args)
	enqueue(w, "map_tokens", blocksFor(y.C), 0, args)
	enqueue(w, "map_centre", blocksFor(channels), 0, args)
}
