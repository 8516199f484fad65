package distill

import (
	"bytes"
	"math"
	"os"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/nn/encoder"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func random(name string) *draws.Stream {
	return draws.New(draws.SeedKey(1, name)).Stream(0, 0, draws.Noise)
}

func normals(s *draws.Stream, n int) []float32 {
	v := make([]float32, n)
	s.Normals(v)
	return v
}

// Clusters that differ by noise alone come out nearly alike.
func TestNoiseIsFilteredOutOfTheMotifs(t *testing.T) {
	s := Spec{Classes: 3, PerClass: 8, Dimensions: 64, Channels: 1}
	const noise = 10
	sum := normals(random("noise"), s.Classes*s.PerClass*s.block())
	linalg.WideScale(sum, noise)
	for block := range slices.Chunk(sum, s.block()) {
		block[0] += 1000 * 0.2
		block[len(block)-1] += 1000 * countWeight
	}
	clear(sum[len(sum)-s.block():]) // this cluster's count does not stand clear of the noise
	motifs := slices.Concat((&Clusters{s, sum, noise}).Motifs()...)
	if len(motifs) != s.Classes*s.PerClass-1 {
		t.Fatalf("%d motifs", len(motifs))
	}
	for _, m := range motifs {
		if m.Features[0] < 0.97 { // unfiltered it is about 0.93
			t.Errorf("a motif has a cosine of %.3f with the truth", m.Features[0])
		}
	}
}

func FuzzParse(f *testing.F) {
	file, err := safetensors.Encode([]safetensors.Tensor{
		{Name: "features", Dims: []int{1, 2, 3}, Data: make([]float32, 6)},
		{Name: "thumbnails", Dims: []int{1, 2, 1, 8, 8}, Data: make([]float32, 128)},
		{Name: "counts", Dims: []int{1, 2}, Data: []float32{100, 100}},
		{Name: "noise", Dims: []int{1}, Data: []float32{1}},
	}, map[string]string{keyFormat: format})
	must(f, err)
	f.Add(file)
	f.Fuzz(func(t *testing.T, file []byte) {
		if c, err := Parse(file); err == nil && len(c.Motifs()) != c.Classes {
			t.Error("some class has no list of motifs")
		}
	})
}

func TestStrokesArePulledBackByTheTranspose(t *testing.T) {
	for _, shape := range []device.Shape{{C: 3, H: 9, W: 14}, {C: 1, H: 8, W: 8}} {
		c, s := newCanvas(shape), random("strokes")
		strokes, gradient := normals(s, c.strokes()), normals(s, shape.Len())
		image, back := make([]float32, shape.Len()), make([]float32, c.strokes())
		c.paint(image, strokes)
		c.pullBack(back, gradient)
		if a, b := linalg.WideDot(image, gradient), linalg.WideDot(strokes, back); math.Abs(a-b) > 1e-4 {
			t.Errorf("%v: %v and %v", shape, a, b)
		}
	}
}

// blocks are images of 4x4 coloured squares.
func blocks(t *testing.T, n int) *dataset.Memory {
	s, pixels := random("blocks"), make([]uint8, n*3*16*16)
	for plane := range slices.Chunk(pixels, 16*16) {
		levels := s.Perm(256)
		for i := range plane {
			plane[i] = uint8(levels[i/64*4+i%16/4])
		}
	}
	d, err := dataset.NewMemory(3, 16, 16, []string{"a"}, pixels, make([]uint16, n))
	must(t, err)
	return d
}

// From a grey start, a picture's features turn to its motif's, and its bytes depend on no other.
func TestPicturesHaveTheirMotifsFeatures(t *testing.T) {
	stored, err := os.ReadFile("testdata/encoder.safetensors") // a random ResNet's first stage, whitened on silhouettes
	must(t, err)
	e, err := encoder.Parse(stored)
	must(t, err)
	mapper, err := e.On(cpu.New(), 2)
	must(t, err)
	originals := blocks(t, 18)
	vectors, err := mapper.Features(t.Context(), originals, encoder.All(originals))
	must(t, err)
	direction := func(v []float32) []float32 {
		for i, e := range emphasis(len(v)) {
			v[i] *= e
		}
		linalg.Stretch(v, 1)
		return v
	}
	requests := make([]Request, 18)
	for i := range requests {
		requests[i] = Request{Index: uint64(i), Motif: Motif{Features: direction(vectors[i]), Thumbnail: slices.Repeat([]float32{0.5}, 3*64)}}
	}
	paint := func(threads int, requests ...Request) [][]uint8 {
		p, err := NewPainter(cpu.New(), threads, e, device.Shape{C: 3, H: 16, W: 16})
		must(t, err)
		p.Steps = 40
		images, err := p.Paint(t.Context(), requests)
		must(t, err)
		return images
	}
	images, varied := paint(2, requests...), requests[17]
	varied.Varied = true
	if again := paint(1, varied, requests[17]); !bytes.Equal(again[1], images[17]) || bytes.Equal(again[0], again[1]) {
		t.Error("an image depends on its company, or is not varied")
	}
	painted, err := dataset.NewMemory(3, 16, 16, []string{"a"}, slices.Concat(images...), make([]uint16, len(images)))
	must(t, err)
	features, err := mapper.Features(t.Context(), painted, encoder.All(painted))
	must(t, err)
	for i, f := range features {
		f = direction(f)
		if own, other := linalg.WideDot(f, vectors[i]), linalg.WideDot(f, vectors[(i+1)%len(requests)]); own < 0.8 || own <= other {
			t.Errorf("picture %d has a cosine of %.2f with its motif, and %.2f with another", i, own, other)
		}
	}
}
