package classifier

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/augment"
	"github.com/dploda/dploda/internal/nn/draws"
)

const spottedSide = 72

// spotted returns images with strong, slow waves. Every second one has a faint spot at a random place.
func spotted(t *testing.T, n, channels int, seed uint64) *dataset.Memory {
	s := draws.New(draws.SeedKey(seed, "spots")).Stream(0, 0, draws.Noise)
	var pixels []uint8
	var labels []uint16
	for i := range n {
		row, column := s.Uniform(16, spottedSide-16), s.Uniform(16, spottedSide-16)
		for range channels {
			down, across, phase := s.Uniform(-0.06, 0.06), s.Uniform(-0.06, 0.06), s.Uniform(0, 2*math.Pi)
			for j := range spottedSide * spottedSide {
				y, x := float64(j/spottedSide), float64(j%spottedSide)
				level := 110 + 90*math.Sin(down*y+across*x+phase)
				if i%2 == 1 && math.Hypot(y-row, x-column) < 3 {
					level += 30
				}
				pixels = append(pixels, uint8(level))
			}
		}
		labels = append(labels, uint16(i%2))
	}
	d, err := dataset.NewMemory(channels, spottedSide, spottedSide, []string{"clear", "spot"}, pixels, labels)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// trainedOnSpots returns a classifier, and its answers for other images.
func trainedOnSpots(t *testing.T, network Network, epochs int, test *dataset.Memory) (*Classifier, []int) {
	c := DefaultConfig(2, 1)
	c.Network, c.Epochs, c.Batch, c.Augment = network, epochs, 16, augment.Affine{}
	channels, _, _ := test.Shape()
	trained, err := Train(t.Context(), choice.Current(), spotted(t, 96, channels, 1), c)
	if err != nil {
		t.Fatal(err)
	}
	predicted, err := trained.Predict(t.Context(), test)
	if err != nil {
		t.Fatal(err)
	}
	return trained, predicted
}

func TestLocalContrastShowsASpotThatPixelsHide(t *testing.T) {
	test := spotted(t, 64, 1, 2)
	_, plain := trainedOnSpots(t, CNN, 20, test)
	_, contrast := trainedOnSpots(t, ContrastCNN, 20, test)
	if Accuracy(test, contrast) < 0.9 || Accuracy(test, plain) > 0.75 {
		t.Errorf("accuracy %.2f with local contrast, and %.2f without", Accuracy(test, contrast), Accuracy(test, plain))
	}
}

// printAnswers prints the example's answers for the colour images on its standard input.
const printAnswers = `
import sys, torch, load_classifier as example
side = int(sys.argv[2])
images = torch.frombuffer(bytearray(sys.stdin.buffer.read()), dtype=torch.uint8).reshape(-1, 3, side, side)
print(*example.logits(example.load_file(sys.argv[1]), images, contrast=True).argmax(1).tolist())
`

func TestPyTorchLoadsTheContrastCNN(t *testing.T) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		t.Skip("set DPLODA_PYTHON to a Python with torch and safetensors to run this test")
	}
	test, path := spotted(t, 64, 3, 2), filepath.Join(t.TempDir(), "classifier.safetensors")
	trained, predicted := trainedOnSpots(t, ContrastCNN, 4, test)
	file, err := trained.Encode()
	if err == nil {
		err = os.WriteFile(path, file, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	var pixels bytes.Buffer
	for i := range test.Len() {
		pixels.Write(test.Image(i))
	}
	cmd := exec.Command(python, "-c", printAnswers, path, fmt.Sprint(spottedSide))
	cmd.Dir, cmd.Stdin = filepath.Join("..", "..", "..", "examples", "python"), &pixels
	output, err := cmd.CombinedOutput()
	want := strings.Trim(fmt.Sprint(predicted), "[]")
	if err != nil || !strings.Contains(string(output), want) || !strings.Contains(want, "0") || !strings.Contains(want, "1") {
		t.Errorf("%v: %s, want both classes in %s", err, output, want)
	}
}
