package distill

import (
	"bytes"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/cpu/kernel"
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

var (
	small = Spec{Classes: 2, PerClass: 2, Dimensions: 40, Channels: 1}
	grey  = device.Shape{C: 1, H: 8, W: 8}
)

// kinds are the features of a dark and a bright kind of image, but for chance.
var kinds = [2][]float32{normals(random("dark"), 40), normals(random("bright"), 40)}

// clustered has 600 dark and 300 bright images of class 0, and 5 of class 1.
func clustered(t testing.TB, noise float32) *Clustering { return clusteredIn(t, 4, noise) }

func clusteredIn(t testing.TB, rounds int, noise float32) *Clustering {
	c, chance := NewClustering(small, float64(noise)), random("noise")
	for round := range rounds {
		sum, images := make([]float32, small.Dim()), random("images")
		kernel.AddScaled(sum, noise, normals(chance, len(sum)))
		for i := range 905 {
			features, kind := normals(images, 40), i%3/2
			kernel.AddScaled(features, 1, kinds[kind])
			c.Contribute(sum, features, bytes.Repeat([]byte{uint8(85 + 85*kind)}, grey.Len()), grey, i/900)
		}
		must(t, c.Update(round, sum))
	}
	return c
}

func TestKindsAreFoundAndRareClassesAreNot(t *testing.T) {
	motifs := clustered(t, 2).Motifs()
	if len(motifs[0]) != 2 || len(motifs[1]) != 0 {
		t.Fatalf("%d and %d motifs", len(motifs[0]), len(motifs[1]))
	}
	for kind, m := range motifs[0] {
		want := slices.Clone(kinds[kind])
		for i, e := range emphasis(len(want)) {
			want[i] *= e
		}
		stretch(want, 1)
		brightness := dot(m.Thumbnail, slices.Repeat([]float32{1.0 / 64}, 64))
		if dot(want, m.Features) < 0.98 || math.Abs(m.Images-600/float64(1+kind)) > 40 || math.Abs(brightness-float64(1+kind)/3) > 0.03 {
			t.Errorf("kind %d: cosine %.3f, %.0f images of brightness %.2f", kind, dot(want, m.Features), m.Images, brightness)
		}
	}
}

// After any round, the motifs' mean thumbnail has the brightness of the class.
func TestAShortClusteringHasMotifs(t *testing.T) {
	for rounds := 1; rounds < 4; rounds++ {
		var brightness float64
		for _, m := range clusteredIn(t, rounds, 2).Motifs()[0] {
			brightness += m.Images / 900 * dot(m.Thumbnail, slices.Repeat([]float32{1.0 / 64}, 64))
		}
		if math.Abs(brightness-4.0/9) > 0.03 {
			t.Errorf("after %d rounds the brightness is %.3f", rounds, brightness)
		}
	}
}

// Clusters that differ by noise alone come out nearly alike.
func TestNoiseIsFilteredOutOfTheMotifs(t *testing.T) {
	s := Spec{Classes: 3, PerClass: 8, Dimensions: 64, Channels: 1}
	const noise = 10
	c, sum := NewClustering(s, noise), normals(random("noise"), s.Dim())
	scale(sum, noise)
	for block := range slices.Chunk(sum, s.block()) {
		block[0] += 1000 * 0.2
		block[len(block)-1] += 1000 * countWeight
	}
	must(t, c.Update(0, sum))
	for _, m := range slices.Concat(c.Motifs()...) {
		if m.Features[0] < 0.97 { // unfiltered it is about 0.93
			t.Errorf("a motif has a cosine of %.3f with the truth", m.Features[0])
		}
	}
}

func TestAnImageIsOneBlockWithinTheNorm(t *testing.T) {
	c := clustered(t, 2)
	for _, level := range []uint8{0, 128, 255} {
		dst := make([]float32, small.Dim())
		from, to := c.Contribute(dst, slices.Repeat([]float32{1e6}, 40), bytes.Repeat([]byte{level}, grey.Len()), grey, 1)
		inside := dot(dst[from:to], dst[from:to])
		if from < small.Dim()/2 || inside != dot(dst, dst) || inside > Norm*Norm || inside < 0.8 {
			t.Errorf("level %d: [%d, %d) has a squared length of %v of %v", level, from, to, inside, dot(dst, dst))
		}
	}
}

func TestStateAndFileHaveAll(t *testing.T) {
	c, other := clustered(t, 2), NewClustering(small, 2)
	must(t, other.SetState(c.State()))
	if !reflect.DeepEqual(c, other) || other.SetState(c.State()[4:]) == nil || other.Update(0, make([]float32, small.Dim())) == nil {
		t.Error("the state is not all, or a short one or an old round was taken")
	}
	file, err := c.Encode()
	must(t, err)
	read, err := Parse(file)
	must(t, err)
	if !reflect.DeepEqual(*read, c.Clusters) {
		t.Error("the file is not all")
	}
}

func FuzzParse(f *testing.F) {
	file, err := NewClustering(Spec{1, 2, 3, 1}, 1).Encode()
	must(f, err)
	f.Add(file)
	f.Fuzz(func(t *testing.T, file []byte) {
		if c, err := Parse(file); err == nil && len(c.Motifs()) != c.Classes {
			t.Error("some class has no list of motifs")
		}
	})
}

func TestStrokesArePulledBackByTheTranspose(t *testing.T) {
	for _, shape := range []device.Shape{{C: 3, H: 9, W: 14}, grey} {
		c, s := newCanvas(shape), random("strokes")
		strokes, gradient := normals(s, c.strokes()), normals(s, shape.Len())
		image, back := make([]float32, shape.Len()), make([]float32, c.strokes())
		c.paint(image, strokes)
		c.pullBack(back, gradient)
		if a, b := dot(image, gradient), dot(strokes, back); math.Abs(a-b) > 1e-4 {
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
	n, err := encoder.Load("../../nn/encoder/testdata/resnet18", 32)
	must(t, err)
	n, err = n.Cut(1)
	must(t, err)
	e, vectors, err := encoder.Fit(t.Context(), cpu.New(), 2, n, blocks(t, 300))
	must(t, err)
	direction := func(v []float32) []float32 {
		for i, e := range emphasis(len(v)) {
			v[i] *= e
		}
		stretch(v, 1)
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
	mapper, err := e.On(cpu.New(), 2)
	must(t, err)
	features, err := mapper.Features(t.Context(), painted, encoder.All(painted))
	must(t, err)
	for i, f := range features {
		f = direction(f)
		if own, other := dot(f, vectors[i]), dot(f, vectors[(i+1)%len(requests)]); own < 0.4 || other > 0.3 { // by chance it is within ±0.3
			t.Errorf("picture %d has a cosine of %.2f with its motif, and %.2f with another", i, own, other)
		}
	}
}
