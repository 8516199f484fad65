package encoder

import (
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/format/safetensors"
)

// pictures are images in memory.
type pictures struct {
	c, h, w int
	pixels  []uint8
}

func (p pictures) Shape() (c, h, w int) { return p.c, p.h, p.w }
func (p pictures) Len() int             { return len(p.pixels) / (p.c * p.h * p.w) }
func (p pictures) Image(i int) []uint8 {
	n := p.c * p.h * p.w
	return p.pixels[i*n : (i+1)*n]
}

// pooled are the features of all images, on two threads.
func pooled(t *testing.T, n *Network, images Images) (rows [][]float64) {
	t.Helper()
	table, err := n.Table(t.Context(), cpu.New(), 2, images)
	if err != nil {
		t.Fatal(err)
	}
	for i := range images.Len() {
		rows = append(rows, table.RawRowView(i))
	}
	return rows
}

// TestPyTorchsFeatures: tools/golden_encoder.py made the networks with timm and
// torchvision, and their features of images that are scaled up and down.
func TestPyTorchsFeatures(t *testing.T) {
	for _, name := range []string{"resnet18", "resnet50", "torchvision34"} {
		folder := filepath.Join("testdata", name)
		compareWithGolden(t, folder, filepath.Join(folder, "golden.safetensors"))
	}
	compareWithGolden(t, "testdata/resnet18", "testdata/resnet18/cut.safetensors")
}

func compareWithGolden(t *testing.T, folder, golden string) {
	t.Helper()
	tensors, metadata, err := safetensors.ReadSome(golden, func(string) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	side, err := strconv.Atoi(metadata["side"])
	if err != nil {
		t.Fatal(err)
	}
	n, err := Load(folder, side)
	if stages, _ := strconv.Atoi(metadata["stages"]); err == nil && stages > 0 {
		n, err = n.Cut(stages)
	}
	if err != nil {
		t.Fatal(err)
	}
	byName, compared := map[string]safetensors.Tensor{}, 0
	for _, tensor := range tensors {
		byName[tensor.Name] = tensor
	}
	for of, want := range byName {
		shape, ok := strings.CutPrefix(of, "features ")
		if !ok {
			continue
		}
		images := pictures{pixels: byName["images "+shape].Bytes}
		if _, err := fmt.Sscan(shape, &images.c, &images.h, &images.w); err != nil {
			t.Fatal(err)
		}
		for i, got := range pooled(t, n, images) {
			closeTo(t, fmt.Sprintf("%s, image %d of %s", folder, i, shape), got, want.Data[i*n.Width():(i+1)*n.Width()])
			compared++
		}
	}
	if compared < 3 {
		t.Fatalf("%s: %d images were compared", golden, compared)
	}
}

// closeTo compares with the tolerance of float32 sums through some fifty layers. Another
// cubic kernel, or another order of mean and deviation, is off by more than 1e-2.
func closeTo(t *testing.T, what string, got []float64, want []float32) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("%s: %d features, not %d", what, len(got), len(want))
	}
	largest, off := 0.0, 0.0
	for k, w := range want {
		largest = math.Max(largest, math.Abs(float64(w)))
		off = math.Max(off, math.Abs(got[k]-float64(w)))
	}
	if !(off <= 1e-4*largest) {
		t.Errorf("%s: a feature is off by %.2g of %.2g", what, off, largest)
	}
}
