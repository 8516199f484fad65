package guide

import (
	"bytes"
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/statistics"
	"github.com/dploda/dploda/internal/phase/statistics/statisticstest"
)

func todayAt(epsilon float64, steps int) config.RunSpec {
	return config.RunSpec{Privacy: config.Privacy{Epsilon: epsilon}, Guide: &config.Guide{Format: config.Format, Share: 0.9, Steps: steps}}
}

// variedTextures are three classes whose images differ in light, contrast and zoom.
func variedTextures(t *testing.T, n int) dataset.Dataset {
	random, variation := phasetest.Random(1), statistics.NewVariation(square)
	return phasetest.Images(t, square, 3, n, func(class int) []float32 { return variation.Of(textured(class, random), random) })
}

// differences returns the differences of each class's mean statistics from the mean of all, end to end.
func differences(t *testing.T, m *model, classes [][][]float32) []float32 {
	var means []float32
	for _, images := range classes {
		vectors := statisticstest.Extract(t, m.kind, square, nil, images...)
		means = append(means, linalg.Combine(slices.Concat(vectors...), slices.Repeat([]float32{1 / float32(len(images))}, len(images)))...)
	}
	return centred(means, m.dim)
}

func centred(means []float32, dim int) []float32 {
	n := len(means) / dim
	linalg.AddScaled(means, -1, slices.Repeat(linalg.Combine(means, slices.Repeat([]float32{1 / float32(n)}, n)), n))
	return means
}

func cosine(a, b []float32) float32 { return linalg.Inner(a, b) / (linalg.Norm(a) * linalg.Norm(b)) }

// This is the short form of tools/guard.py, with fixed seeds. The last checkpoint's file, which no pilot has
// denoised, is the wrong answer for the estimator; the starts are that for the steering.
func TestFewUnitsKeepTheirClassesApart(t *testing.T) {
	data, checkpointed := variedTextures(t, 300), []byte(nil)
	r := decoded(t, phasetest.Fit(t, Method, todayAt(1.5, 24), data, func(f *phase.Fit) { checkpointed, _ = f.Encode() }))
	private, starts, steered := make([][][]float32, 3), make([][][]float32, 3), make([][][]float32, 3)
	for i := range data.Len() {
		private[data.Label(i)] = append(private[data.Label(i)], phase.Levels(data.Image(i)))
	}
	for class, random := 0, phasetest.Random(2); class < 3; class++ {
		steered[class] = steeredCohort(t, r, class, func() []float32 {
			starts[class] = append(starts[class], textured(plain, random))
			return slices.Clone(starts[class][len(starts[class])-1])
		})
	}
	truth := differences(t, r.texture(), private)
	estimate := func(m *model) float32 {
		means := slices.Clone(m.means)
		for i := range means {
			means[i] /= m.gains[i%m.dim]
		}
		return cosine(centred(means, m.dim), truth)
	}
	with, without := estimate(r.texture()), estimate(decoded(t, checkpointed).texture())
	after, before := cosine(differences(t, r.texture(), steered), truth), cosine(differences(t, r.texture(), starts), truth)
	if !(with > 0.75 && without < 0.6) {
		t.Errorf("the cosine of the means with the true ones is %v with the pilot, and %v without", with, without)
	}
	if !(after > 0.8 && before < 0.3) {
		t.Errorf("that of the images is %v after steering, and %v before", after, before)
	}
	if n := right(t, r, nil, data); n < data.Len()/2 { // guesses would reach that with probability 2e-9
		t.Errorf("the discriminant is right on %d of %d images", n, data.Len())
	}
}

// threeWorkers is a phase.Pool that counts its pieces.
type threeWorkers struct {
	*phase.PostProcess
	pieces atomic.Int32
}

func (*threeWorkers) Size() int { return 3 }

func (w *threeWorkers) Do(ctx context.Context, piece []byte) ([]byte, error) {
	w.pieces.Add(1)
	return w.Piece(ctx, oneStream{cpu.New()}, 2, piece)
}

func TestThePilotDependsOnNoWorkersOrThreadsAndLeavesTheState(t *testing.T) {
	var fit *phase.Fit
	var state []byte
	file := phasetest.Fit(t, Method, todayAt(5, 8), variedTextures(t, 30), func(f *phase.Fit) { fit, state = f, f.State() })
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 3))
	workers := &threeWorkers{PostProcess: fit.PostProcess}
	if again, err := fit.PostProcess.File(t.Context(), workers); err != nil || !bytes.Equal(again, file) || !bytes.Equal(fit.State(), state) {
		t.Errorf("the file or the state has changed: %v", err)
	}
	if n := workers.pieces.Load(); n != 3 {
		t.Errorf("three workers have got %d pieces", n)
	}
	cohort := make([]byte, 4*16*square.Len())
	for name, piece := range map[string][]byte{"empty": nil, "cut": cohort, "beyond the last cohort": append([]byte{pilotCohorts, 0, 0, 0}, cohort...)} {
		if _, err := workers.Do(t.Context(), piece); err == nil {
			t.Errorf("a piece that is %s is not refused", name)
		}
	}
}
