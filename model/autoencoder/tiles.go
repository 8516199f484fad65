package autoencoder

import (
	"context"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/model/denoiser"
)

// Unless an autoencoder is Untiled, images with a longer side than tileSide pixels are computed in overlapping
// tiles, so that memory does not grow with them. Where there is attention, a tile has at most attendedSide latents
// a side, for its memory grows with the fourth power of that. Both are part of a latent's bits.
const (
	tileSide     = 256
	attendedSide = 64
)

// axis is how tiles cover one side, in latents.
type axis struct {
	length, tile int
	overlap      int // the least
	starts       []int
}

// newAxis covers a length with as few tiles of at most most as can be, and these as small.
func newAxis(length, most int) axis {
	if length <= most {
		return axis{length: length, tile: length, starts: []int{0}}
	}
	a := axis{length: length, overlap: most / 4}
	n := (length - a.overlap + most - a.overlap - 1) / (most - a.overlap)
	a.tile = (length + (n-1)*a.overlap + n - 1) / n
	for i := range n {
		a.starts = append(a.starts, i*(length-a.tile)/(n-1))
	}
	return a
}

// weights are each tile's shares in its places, scale of which make a latent. A tile's share is
// nothing along an edge at which it was cut, where padding stands for the image, and then rises.
func (a axis) weights(scale int) [][]float32 {
	shares, total := make([][]float32, len(a.starts)), make([]float32, a.length*scale)
	size, margin := a.tile*scale, a.overlap*scale/4
	for i, start := range a.starts {
		shares[i] = make([]float32, size)
		for x := range size {
			inside := 2*margin + 1
			if i > 0 {
				inside = min(inside, x+1-margin)
			}
			if i < len(a.starts)-1 {
				inside = min(inside, size-x-margin)
			}
			shares[i][x] = float32(max(inside, 0))
			total[start*scale+x] += shares[i][x]
		}
	}
	for i, start := range a.starts {
		for x := range size {
			shares[i][x] /= total[start*scale+x]
		}
	}
	return shares
}

// end is what goes into half an autoencoder or comes out of it.
type end struct {
	channels int
	scale    int // values along a side of one latent
}

// half is the encoder or the decoder on a device. Its lanes hold tiles.
type half struct {
	rows, columns axis
	in, out       end
	down, across  [][]float32 // the weights of rows and columns
	lanes         int
	exe           device.Executable
	produced      int // values of a tile's output; those beyond out's channels are not used
	// streams has a place for each call that may be under way; nil until it is first needed.
	streams chan device.Stream
	threads *device.Threads // shared by the streams, of which memory may allow fewer
}

// The names of a half's input and output.
const (
	tileInput  = "tile"
	tileOutput = "result"
)

// mostMemory bounds what the streams of a half take together on a processor or on one GPU, in bytes, if there are several:
// the threads of a large autoencoder share fewer streams.
const mostMemory = 4 << 30

func (a *Autoencoder) newHalf(dev device.Device, threads int, latent device.Shape, in, out end, build func(graph, device.Value) device.Value) (*half, error) {
	most := tileSide / a.Config.Factor()
	switch {
	case a.Untiled:
		most = MaxSide
	case a.Config.Attention:
		most = min(most, attendedSide)
	}
	h := &half{rows: newAxis(latent.H, most), columns: newAxis(latent.W, most), in: in, out: out}
	h.down, h.across = h.rows.weights(out.scale), h.columns.weights(out.scale)
	g := newGraph(a.Config)
	y := build(g, g.B.Input(tileInput, h.tile(in)))
	g.B.Output(tileOutput, y)
	h.produced = g.B.Shape(y).Len()
	list, err := g.B.Forward()
	if err != nil {
		return nil, err
	}
	dev = device.Within(dev, list)
	h.lanes = dev.Lanes()
	if h.exe, err = dev.Compile(list); err != nil {
		return nil, err
	}
	onEach := max(1, int(mostMemory/max(1, h.exe.Memory().ArenaPerStream)))
	streams := max(1, min(h.exe.Memory().Streams(dev.Streams(threads)), len(device.Cards(dev))*onEach))
	h.streams, h.threads = make(chan device.Stream, streams), device.NewThreads(threads, streams)
	for range streams {
		h.streams <- nil
	}
	return h, denoiser.SetParams(h.exe, list, func(name string) []float32 { return a.tensors[name] })
}

func (h *half) tile(e end) device.Shape {
	return device.Shape{C: e.channels, H: h.rows.tile * e.scale, W: h.columns.tile * e.scale}
}

func (h *half) whole(e end) device.Shape {
	return device.Shape{C: e.channels, H: h.rows.length * e.scale, W: h.columns.length * e.scale}
}

func (h *half) tiles() int { return len(h.rows.starts) * len(h.columns.starts) }

// Memory is what the weights and all streams take on the device, in bytes.
func (h *half) Memory() int64 {
	m := h.exe.Memory()
	return m.Weights + int64(cap(h.streams))*m.ArenaPerStream
}

// Streams is how many calls can compute at once.
func (h *half) Streams() int { return cap(h.streams) }

// run computes n images in their order, on one stream: load fills in the input of one, and done
// is lent its output.
func (h *half) run(ctx context.Context, n int, load, done func(i int, values []float32)) (err error) {
	var s device.Stream
	select {
	case s = <-h.streams:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { h.streams <- s }()
	if s == nil {
		fresh, err := h.exe.NewStream()
		if err != nil {
			return err
		}
		s = fresh
		h.threads.Lend(s)
	}
	input, output := make([]float32, h.whole(h.in).Len()), make([]float32, h.whole(h.out).Len())
	cut, result := make([]float32, h.tile(h.in).Len()), make([]float32, h.produced)
	tiles := h.tiles()
	for first := 0; first < n*tiles; first += h.lanes {
		if err := watch.Pulse(ctx); err != nil {
			return err
		}
		live := min(h.lanes, n*tiles-first)
		for lane := range live {
			image, tile := (first+lane)/tiles, (first+lane)%tiles
			if tile == 0 {
				load(image, input)
			}
			h.cut(cut, input, tile)
			if err := s.SetInput(tileInput, lane, cut); err != nil {
				return err
			}
		}
		if err := s.Run(); err != nil {
			return err
		}
		for lane := range live {
			if err := s.Output(tileOutput, lane, result); err != nil {
				return err
			}
			image, tile := (first+lane)/tiles, (first+lane)%tiles
			if h.blend(output, result, tile); tile == tiles-1 {
				done(image, output)
				clear(output)
			}
		}
	}
	return nil
}

// lines calls f with each line of a tile: its row in the tile, its values there and in the whole.
func (h *half) lines(e end, tile int, part, whole []float32, f func(y int, part, whole []float32)) {
	t, w := h.tile(e), h.whole(e)
	top, left := h.rows.starts[tile/len(h.columns.starts)]*e.scale, h.columns.starts[tile%len(h.columns.starts)]*e.scale
	for c := range t.C {
		for y := range t.H {
			f(y, part[(c*t.H+y)*t.W:][:t.W], whole[(c*w.H+top+y)*w.W+left:][:t.W])
		}
	}
}

func (h *half) cut(dst, input []float32, tile int) {
	h.lines(h.in, tile, dst, input, func(_ int, part, whole []float32) { copy(part, whole) })
}

func (h *half) blend(output, result []float32, tile int) {
	down, across := h.down[tile/len(h.columns.starts)], h.across[tile%len(h.columns.starts)]
	h.lines(h.out, tile, result, output, func(y int, part, whole []float32) {
		for x, v := range part {
			whole[x] += float32(float32(down[y]*across[x]) * v)
		}
	})
}
