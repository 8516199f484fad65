package segmenter

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/phase/section"
	_ "github.com/dploda/dploda/internal/testkit/testtier" // collects less
)

const height, width = 24, 32

var small = Spec{[]string{"bright", "dark"}, device.Shape{C: 1, H: height, W: width}}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// discs have a bright or a dark one on noise, or none. Image i gets the mask of image i+shift.
func discs(n, shift int) (dataset.Dataset, func(int) regions.Annotation) {
	random, pixels, masks := rand.New(rand.NewPCG(uint64(n), 1)), make([]uint8, n*height*width), make([]uint8, n*height*width)
	for i := range n {
		kind, row, column, radius := random.IntN(3), 6+random.IntN(12), 6+random.IntN(20), 4+random.IntN(3)
		for j := range height * width {
			at, dy, dx := i*height*width+j, j/width-row, j%width-column
			if dy*dy+dx*dx <= radius*radius {
				masks[at] = uint8(kind)
			}
			pixels[at] = uint8([]int{100, 160, 40}[masks[at]] + random.IntN(50))
		}
	}
	return must(dataset.NewMemory(1, height, width, []string{"a"}, pixels, make([]uint16, n))), func(i int) regions.Annotation {
		return regions.Annotation{H: height, W: width, Mask: masks[(i+shift)%n*height*width:][:height*width]}
	}
}

func inUnits(images, each int) (units [][]uint32) {
	ids := make([]uint32, images)
	for i := range ids {
		ids[i] = uint32(i)
	}
	return slices.Collect(slices.Chunk(ids, each))
}

func fit(t *testing.T, pairs, shift int) []byte {
	images, annotation := discs(pairs, shift)
	return must(small.Fit(t.Context(), images, annotation))
}

var (
	fitOnce sync.Once
	fitted  []byte
)

func faithful(t *testing.T) []byte {
	fitOnce.Do(func() { fitted = fit(t, 40, 0) })
	return fitted
}

func TestShuffledMasksScoreLow(t *testing.T) {
	images, annotation := discs(600, 0)
	measure := func(file []byte) *section.Segmentation {
		return must(must(small.Open(file, 2)).Measure(t.Context(), images, annotation, inUnits(600, 1)))
	}
	if r := measure(faithful(t)); r.Verdict != section.BeatsFixedMask || r.Dice.Value < 0.8 || r.Kinds[0].Dice.Value < 0.8 || r.Kinds[1].Dice.Value < 0.8 || r.Fixed.Value > 0.15 || r.Fixed.Value < 0.04 {
		t.Errorf("matching masks:\n%s", r.Text())
	}
	// Among as few as 40 pairs, enough masks can meet their disc by chance to teach something.
	if r := measure(fit(t, 100, 1)); r.Verdict != section.LikeFixedMask || r.Dice.Value > 0.15 {
		t.Errorf("shuffled masks:\n%s", r.Text())
	}
}

// Replicas train the segmenter each on their own. Where other bits are right, format changes.
func TestTheSegmenterHasTheSameBitsEverywhere(t *testing.T) {
	if got := fmt.Sprintf("%.8x", sha256.Sum256(faithful(t))); got != "59e3da3af19fec31" {
		t.Errorf("its hash is %s", got)
	}
}

func TestAFileOfAnotherRunIsRefused(t *testing.T) {
	file := faithful(t)
	if _, err := (Spec{small.Kinds[:1], small.Shape}).Open(file, 1); err == nil {
		t.Error("two kinds pass for one")
	}
	if _, err := small.Open(file[:len(file)-1], 1); err == nil {
		t.Error("a file that is cut short is accepted")
	}
}

func TestAUnitsDiceIsPooledOverItsImages(t *testing.T) {
	s := must(small.Open(faithful(t), 1))
	images, annotation := discs(9, 3)
	var shared, sizes [3]float64 // by the masks' values
	if err := s.predict(t.Context(), images, inUnits(9, 9)[0], func(i int, mask []uint8) {
		for j, truth := range annotation(i).Mask {
			sizes[truth]++
			if sizes[mask[j]]++; truth == mask[j] {
				shared[truth]++
			}
		}
	}); err != nil {
		t.Fatal(err)
	}
	r := must(s.Measure(t.Context(), images, annotation, inUnits(9, 9)))
	got := []float64{r.Dice.Value, r.Kinds[0].Dice.Value, r.Kinds[1].Dice.Value}
	want := []float64{2 * (shared[1] + shared[2]) / (sizes[1] + sizes[2]), 2 * shared[1] / sizes[1], 2 * shared[2] / sizes[2]}
	if want[0] == 0 || r.Verdict != section.TooFewUnits || !slices.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) < 1e-6 }) {
		t.Errorf("%s: got %v, want %v", r.Verdict, got, want)
	}
}

// Clipping would bias the Dice of units with many kinds, and a short vector would waste ε.
func TestVectorsFillTheirNorm(t *testing.T) {
	for _, kinds := range []int{1, 2, regions.MaxKinds} {
		s := Spec{make([]string, kinds), small.Shape}.empty(0)
		linalg.Fill(s.typical, 10)
		for shared := range 51 {
			if norm := linalg.Norm(s.vector(slices.Repeat([]overlap{{shared, 100}}, kinds+2))); norm > 1+1e-6 || norm < 0.93 {
				t.Errorf("%d kinds with a Dice of %d %%: the norm is %v", kinds, 2*shared, norm)
			}
		}
		if v := s.vector(make([]overlap, kinds+2)); slices.Max(v) != 0 {
			t.Errorf("a unit without regions counts as %v", v)
		}
	}
}

// The test is seeded. The verdicts' rates lie more than four standard errors within their limits, so fewer than 1e-3 of other seeds would fail it.
func TestErrorsCoverNoiseAndSampling(t *testing.T) {
	const trials, fixed = 2000, 0.4
	s, random := Spec{make([]string, 1), small.Shape}.empty(0), rand.New(rand.NewPCG(1, 2))
	s.typical = []float32{1, 1}
	simulate := func(units int, learned, sigma float64) (verdicts map[section.Verdict]float64, deviation float64) {
		verdicts = map[section.Verdict]float64{}
		draw := func(mean float64) overlap { return overlap{int(5000 * (mean + 0.8*(random.Float64()-0.5))), 10_000} }
		for range trials {
			sum := make([]float64, s.Dim())
			for range units {
				o := draw(learned)
				for i, v := range s.vector([]overlap{o, o, draw(fixed)}) {
					sum[i] += float64(v)
				}
			}
			for i := range sum {
				sum[i] += sigma * random.NormFloat64()
			}
			r := s.Estimate(sum, sigma)
			if verdicts[r.Verdict] += 1.0 / trials; r.Dice != nil {
				deviation += math.Pow((r.Dice.Value-learned)/r.Dice.Error, 2) / trials
			}
		}
		return verdicts, math.Sqrt(deviation)
	}
	for _, sigma := range []float64{0, 0.6, 5} {
		needed := int(s.UnitsNeeded(sigma))
		same, deviation := simulate(needed, fixed, sigma)
		better, _ := simulate(2*needed, fixed+ClearGain, sigma)
		few, _ := simulate(needed/8, fixed+ClearGain, sigma)
		t.Logf("σ %v, %d units: errors are %.2f of those stated; without a gain %v, with one on twice the units %v, and on an eighth %v", sigma, needed, deviation, same, better, few)
		if deviation > 1.1 || deviation < 0.75 || same[section.BeatsFixedMask] > 0.02 || better[section.BeatsFixedMask] < 0.8 || few[section.TooFewUnits] < 0.97 {
			t.Fail()
		}
	}
}
