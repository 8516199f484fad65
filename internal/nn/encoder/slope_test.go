package encoder

import (
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/stat"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/nn/draws"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cutEncoder pools 8x8 planes of 8 channels into 4x4 cells.
func cutEncoder(t *testing.T) *Encoder {
	n, err := Load("testdata/resnet18", 32)
	must(t, err)
	n, err = n.Cut(1)
	must(t, err)
	e, _, err := Fit(t.Context(), cpu.New(), 2, n, shades(300))
	must(t, err)
	return e
}

func TestACutEncodersFileHasAll(t *testing.T) {
	e, images := cutEncoder(t), shades(3)
	content, err := e.Encode()
	must(t, err)
	read, err := Parse(content)
	must(t, err)
	if read.Width() != 8*4*4 || !reflect.DeepEqual(features(t, read, 1, images, All(images)), features(t, e, 1, images, All(images))) {
		t.Errorf("it is read back with %d features, or gives others", read.Width())
	}
}

func TestOnlyResNetsAreCutAndOnlyCutOnesInverted(t *testing.T) {
	edges, err := Edges(28)
	must(t, err)
	if _, err := edges.Cut(2); err == nil || !strings.Contains(err.Error(), "not edges after 2") {
		t.Errorf("edges cut: %v", err)
	}
	if _, err := fitted(t, shades(60)).SlopeOn(cpu.New(), device.Shape{C: 3, H: 12, W: 12}, nil); err == nil || !strings.Contains(err.Error(), "knowledge.stages") {
		t.Errorf("the slope of a whole ResNet: %v", err)
	}
}

// slopeCase is an image, and a target for it.
type slopeCase struct {
	*Encoder
	image            pictures
	emphasis, target []float32
}

func newSlopeCase(e *Encoder, channels int) slopeCase {
	s := draws.New(draws.SeedKey(1, "slope")).Stream(0, 0, draws.Noise)
	c := slopeCase{e, pictures{channels, 12, 10, make([]uint8, channels*120)}, make([]float32, e.Dimensions()), make([]float32, e.Dimensions())}
	for i := range c.image.pixels {
		c.image.pixels[i] = uint8(1 + s.Intn(254))
	}
	for i := range c.target {
		c.emphasis[i], c.target[i] = 1/float32(1+i%5), float32(1-2*(i%2))
	}
	return c
}

func (c slopeCase) gradient(t *testing.T, dev device.Device) []float32 {
	slope, err := c.SlopeOn(dev, device.Shape{C: c.image.c, H: c.image.h, W: c.image.w}, c.emphasis)
	must(t, err)
	stream, err := slope.NewStream()
	must(t, err)
	values := make([]float32, len(c.image.pixels))
	for i, p := range c.image.pixels {
		values[i] = float32(p)
	}
	must(t, stream.Aim(0, c.target))
	must(t, stream.Gradients([][]float32{values}))
	return values
}

// The differences are those of Features, which pools and whitens by other code than the slope.
func TestTheSlopeIsTheFiniteDifference(t *testing.T) {
	e := cutEncoder(t)
	for _, channels := range []int{1, 3} {
		c := newSlopeCase(e, channels)
		n, moved := len(c.image.pixels), c.image
		moved.pixels = slices.Repeat(c.image.pixels, 2*n)
		for i := range n {
			moved.Image(2 * i)[i]++
			moved.Image(2*i + 1)[i]--
		}
		var losses []float64
		for _, f := range features(t, e, 2, moved, All(moved)) {
			x, y := make([]float64, len(f)), make([]float64, len(f))
			for i := range f {
				x[i], y[i] = float64(f[i]*c.emphasis[i]), float64(c.target[i])
			}
			losses = append(losses, 1-stat.Correlation(x, y, nil))
		}
		var off, whole float64
		for i, got := range c.gradient(t, cpu.New()) {
			want := (losses[2*i] - losses[2*i+1]) / 2
			off, whole = math.Hypot(off, float64(got)-want), math.Hypot(whole, want)
		}
		// A step of a whole level crosses some corners of ReLU and of the maximum.
		if !(off < 0.1*whole) {
			t.Errorf("%d channels: the gradient is off by %.2g of %.2g", channels, off, whole)
		}
	}
}
