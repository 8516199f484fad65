package autoencoder

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/model/denoiser"
)

// TestTilesCoverEverySide: whatever the length, tiles are no larger than allowed and each place's
// shares sum to one.
func TestTilesCoverEverySide(t *testing.T) {
	for _, most := range []int{8, 16, 32, 64, 128} {
		for length := 1; length <= 8*most; length++ {
			a := newAxis(length, most)
			for _, scale := range []int{1, 4} {
				total := make([]float64, length*scale)
				for i, shares := range a.weights(scale) {
					for x, share := range shares {
						total[a.starts[i]*scale+x] += float64(share)
					}
				}
				for x, sum := range total {
					if !(math.Abs(sum-1) < 1e-6) || a.tile > most {
						t.Fatalf("%+v at scale %d: the shares of place %d sum to %v", a, scale, x, sum)
					}
				}
			}
		}
	}
}

// inOnePiece computes half an autoencoder without tiles.
func inOnePiece(t *testing.T, a *Autoencoder, shape device.Shape, input []float32, build func(graph, device.Value) device.Value) []float32 {
	g := newGraph(a.Config)
	y := build(g, g.B.Input(tileInput, shape))
	g.B.Output(tileOutput, y)
	list, err := g.B.Forward()
	must(t, err)
	exe, err := choice.Current().Compile(list)
	must(t, err)
	must(t, denoiser.SetParams(exe, list, func(name string) []float32 { return a.tensors[name] }))
	s, err := exe.NewStream()
	must(t, err)
	must(t, s.SetInput(tileInput, 0, input))
	must(t, s.Run())
	out := make([]float32, g.B.Shape(y).Len())
	must(t, s.Output(tileOutput, 0, out))
	return out
}

// TestTilesHaveNoSeams: a network that sees no further than a tile's margin gives in tiles what it
// gives in one piece, and its memory is that of a tile.
func TestTilesHaveNoSeams(t *testing.T) {
	c := Small(1, 4, 2, 3)
	c.EncoderBlocks, c.DecoderBlocks = []int{0, 0, 0}, []int{0, 1, 0}
	_, a := untrained(t, c)
	shape := device.Shape{C: 1, H: 264, W: 288}
	e, err := a.Encoder(choice.Current(), 1, shape)
	must(t, err)
	d, err := a.Decoder(choice.Current(), 1, shape)
	must(t, err)
	if e.tiles() != 4 {
		t.Fatalf("%d tiles", e.tiles())
	}
	image := make([]float32, shape.Len())
	c.levels(image, randomPictures(1, shape)[0])
	latent := image
	for _, side := range []struct {
		*half
		build func(graph, device.Value) device.Value
	}{{e.half, graph.encode}, {d.half, graph.decode}} {
		input := latent
		latent = inOnePiece(t, a, side.whole(side.in), input, side.build)
		must(t, side.run(t.Context(), 1, func(_ int, dst []float32) { copy(dst, input) }, func(_ int, got []float32) {
			if far := distance(got, latent); !(far < 1e-4) {
				t.Errorf("%v in tiles is %.1e from the whole", side.whole(side.out), far)
			}
		}))
	}
	memory := func(side int) int64 {
		d, err := a.Decoder(choice.Current(), 1, device.Shape{C: 1, H: side, W: side})
		must(t, err)
		return d.Memory()
	}
	if whole, tiled := memory(tileSide), memory(MaxSide); tiled > whole {
		t.Errorf("%d bytes at %d pixels, %d at %d", tiled, MaxSide, whole, tileSide)
	}
}

// TestUntiledIsOnePiece where tiles would differ, since norms and attention see the whole image.
func TestUntiledIsOnePiece(t *testing.T) {
	a := load(t, "kl")
	shape := device.Shape{C: a.Config.ImageChannels, H: 2 * a.Config.Factor(), W: MaxSide}
	image := make([]float32, shape.Len())
	a.Config.levels(image, randomPictures(1, shape)[0])
	want := inOnePiece(t, a, shape, image, graph.encode)
	for _, a.Untiled = range []bool{false, true} {
		e, err := a.Encoder(choice.Current(), 3, shape)
		must(t, err)
		must(t, e.run(t.Context(), 1, func(_ int, dst []float32) { copy(dst, image) }, func(_ int, got []float32) {
			if slices.Equal(got, want[:len(got)]) != a.Untiled {
				t.Errorf("with Untiled %t, the latent is %.1e from that of one piece", a.Untiled, distance(got, want[:len(got)]))
			}
		}))
	}
}

// TestStableDiffusionsAutoencoderFitsAGPU plans its memory at 512 pixels, without allocating it.
func TestStableDiffusionsAutoencoderFitsAGPU(t *testing.T) {
	testtier.Need(t, "plans the true size")
	c := defaults(KL)
	c.Channels, c.LayersPerBlock = []int{128, 256, 512, 512}, 2
	for input, build := range map[device.Shape]func(graph, device.Value) device.Value{{C: 3, H: 512, W: 512}: graph.encode, {C: 4, H: 64, W: 64}: graph.decode} {
		g := newGraph(c)
		g.B.Output(tileOutput, build(g, g.B.Input(tileInput, input)))
		list, err := g.B.Forward()
		must(t, err)
		onGPU, err := cuda.LeastMemory(list, cuda.SIMT)
		must(t, err)
		exe, err := cpu.New().Compile(list)
		must(t, err)
		onProcessor := exe.Memory().Weights + exe.Memory().ArenaPerStream
		t.Logf("from %v: %d MB of a GPU, %d MB of a processor", input, onGPU/1e6, onProcessor/1e6)
		if onGPU > 1e9 { // two streams fit what the denoiser leaves spare of 8 GB
			t.Error("that is too much")
		}
	}
}
