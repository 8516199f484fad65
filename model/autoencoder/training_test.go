package autoencoder

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/nn/batch"
	"github.com/dploda/dploda/internal/nn/draws"
)

const cropSide = 8

func untrained(t *testing.T, c Config) (*Training, *Autoencoder) {
	training, err := NewTraining(c, cropSide, 1)
	must(t, err)
	a, err := training.Autoencoder(training.Initial(draws.New(draws.SeedKey(1, "weights"))), Origin{})
	must(t, err)
	return training, a
}

// recorder keeps what is put into a lane.
type recorder struct {
	device.Stream
	inputs map[string][]float32
}

func (r recorder) SetInput(name string, lane int, values []float32) error {
	r.inputs[name] = values
	return r.Stream.SetInput(name, lane, values)
}

// TestTheLossIsItsFormula, and its gradient that of finite differences, though the other lanes hold
// examples that were made idle.
func TestTheLossIsItsFormula(t *testing.T) {
	training, a := untrained(t, Small(3, 2, 2, 4))
	exe, err := choice.Current().Compile(training.List)
	must(t, err)
	must(t, training.Prepare(exe))
	runner, err := batch.New(exe, choice.Current(), 1)
	must(t, err)
	shape := device.Shape{C: 3, H: 9, W: 12}
	image, inputs := randomPictures(1, shape)[0], map[string][]float32{}
	load := func(s device.Stream, lane, i int) error {
		return training.Load(recorder{s, inputs}, lane, image, shape, draws.New(draws.SeedKey(1, "crops")).Stream(uint64(i), 0, draws.Augment))
	}
	at := func(weights []float32, n int) (loss float64, gradient []float32) {
		must(t, exe.SetTrainable(weights))
		out, gradient := []float32{0}, make([]float32, len(weights))
		must(t, runner.Gradient(t.Context(), gradient, n, load, training.Idle, func(s device.Stream, lane, _ int) error { return s.Output(lossOutput, lane, out) }))
		return float64(out[0]), gradient
	}
	weights := training.Initial(draws.New(draws.SeedKey(1, "weights")))
	at(weights, choice.Current().Lanes())
	loss, gradient := at(weights, 1)

	z := inOnePiece(t, a, training.Crop, inputs[cropInput], graph.encode)
	want, noised := 0.0, slices.Clone(z)
	for i, v := range z {
		want += latentPenalty * float64(v*v) / float64(len(z))
		noised[i] += inputs[noiseInput][i]
	}
	decoded := inOnePiece(t, a, training.latent, noised, graph.decode)
	e := func(c, y, x int) float64 {
		if i := (c*cropSide+y)*cropSide + x; y < cropSide && x < cropSide {
			return float64(decoded[i] - inputs[cropInput][i])
		}
		return 0
	}
	for i := range decoded {
		c, y, x := i/cropSide/cropSide, i/cropSide%cropSide, i%cropSide
		want += (math.Abs(e(c, y, x)) + math.Abs(e(c, y, x)-e(c, y, x+1)) + math.Abs(e(c, y, x)-e(c, y+1, x))) / float64(len(decoded))
	}
	if math.Abs(loss/want-1) > 1e-5 {
		t.Errorf("the loss is %v, by its formula %v", loss, want)
	}

	norm := 0.0
	for _, g := range gradient {
		norm += float64(g * g)
	}
	norm = math.Sqrt(norm)
	along := func(step float64) float64 {
		moved := slices.Clone(weights)
		for i, g := range gradient {
			moved[i] += float32(step / norm * float64(g))
		}
		loss, _ := at(moved, 1)
		return loss
	}
	const h = 2e-4 // few of the kinks lie within it
	if slope := (along(h) - along(-h)) / (2 * h); !(math.Abs(slope/norm-1) < 0.02) {
		t.Errorf("the gradient has the length %v, and the loss rises by %v along it", norm, slope)
	}
}

func TestStandardized(t *testing.T) {
	a, shape := load(t, "tiny"), device.Shape{C: 3, H: 16, W: 16}
	images := randomPictures(3, shape)
	a, err := a.Standardized(encoded(t, a, 1, shape, images, 0, 1, 2))
	must(t, err)
	var mean, square float64
	all := slices.Concat(encoded(t, a, 1, shape, images, 0, 1, 2)...)
	for _, v := range all {
		mean, square = mean+float64(v)/float64(len(all)), square+float64(v*v)/float64(len(all))
	}
	if math.Abs(mean) > 1e-5 || math.Abs(square-1) > 1e-5 {
		t.Errorf("mean %v, mean square %v", mean, square)
	}
	if _, err := a.Standardized([][]float32{{1, 1}}); err == nil {
		t.Error("equal latents are given a variance")
	}
}
