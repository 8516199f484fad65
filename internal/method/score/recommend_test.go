package score

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/labelprobe"
	"github.com/dploda/dploda/internal/phase/section"
	_ "github.com/dploda/dploda/internal/testkit/testtier" // collects less
	"github.com/dploda/dploda/model/pretrained"
)

const side = 12

func runOf(units, classes, labels int, epsilon float64) *phase.Run {
	return &phase.Run{
		Spec:    &config.RunSpec{Data: config.Data{NominalSize: units}, Privacy: config.Privacy{Epsilon: epsilon, Delta: 1e-5}},
		Base:    &pretrained.Base{Traits: pretrained.Traits{Image: [3]int{1, side, side}}},
		Classes: []string{"a", "b", "c", "d"}[:classes], Attributes: slices.Repeat(attributes.Schema{{Values: []string{"0", "1"}}}, labels),
	}
}

func TestMoreThanATwentiethIsHeldOutOnlyToDecideSomething(t *testing.T) {
	for _, c := range []struct {
		units, labels    int
		epsilon, heldOut float64
	}{
		{250, 0, 10, 0}, {400, 0, 10, 0.066}, {400, 0, 1, 0}, {900, 0, 10, 0.05}, {2500, 0, 1, 0.05}, {50_000, 0, 1, 0.01},
		{250, 6, 10, 0}, {2500, 6, 10, 0.15}, {50_000, 6, 10, 0.01},
	} {
		if s := Recommended(runOf(c.units, 2, c.labels, c.epsilon), 0, true, false); (s == nil) != (c.heldOut == 0) || s != nil && s.HeldOut != c.heldOut {
			t.Errorf("%+v: %+v", c, s)
		}
	}
}

func TestASiteHoldsOutAtMostATwentieth(t *testing.T) {
	for units, scored := range map[int]bool{400: false, 600: true} {
		if s := Recommended(runOf(units, 2, 0, 10), 0, false, true); (s != nil) != scored || scored && s.HeldOut != 0.05 {
			t.Errorf("%d units: %+v", units, s)
		}
	}
}

func TestAJointScoreHasTheNoiseOfTheSitesThatRemain(t *testing.T) {
	r := runOf(900, 2, 0, 8)
	alone := inParallel(r).sigma(r)
	r.Spec.Sites = &config.Sites{Roster: make([]config.Site, 4), Trusted: 1, JointScore: true}
	for gone, want := range []float64{2, math.Sqrt(3), math.Sqrt2, 1} {
		r.Spec.Sites.Without = make([]string, gone)
		if got := remainingNoise(r) * inParallel(r).sigma(r) / alone; math.Abs(got-want) > 1e-9 {
			t.Errorf("without %d of 4 sites that each add the whole noise, it is %v times that, want %v", gone, got, want)
		}
	}
}

// The smallest score that init writes must tell a classifier that is right three times in four from a coin. It does
// so about half of the time, by design. The test is seeded; of other seeds, fewer than 1e-6 would fail it.
func TestTheFewestUnitsTellAClassifierFromACoin(t *testing.T) {
	const trials = 2000
	for _, epsilon := range []float64{1, 10} {
		r, random := runOf(300, 2, 0, epsilon), rand.New(rand.NewPCG(3, 4))
		sigma := inParallel(r).sigma(r)
		told := func(units int, accuracy float64) (share float64) {
			for range trials {
				hits := sigma * random.NormFloat64()
				for range units {
					hits += math.Floor(random.Float64() + accuracy)
				}
				if n := float64(units); hits-n/2 > 2.5*math.Sqrt(n/4+sigma*sigma) {
					share += 1.0 / trials
				}
			}
			return share
		}
		n := int(math.Ceil(fewestUnits(r, sigma)))
		if useful, coin, fewer := told(n, 0.75), told(n, 0.5), told(n/3, 0.75); useful < 0.4 || coin > 0.02 || fewer > 0.2 {
			t.Errorf("at ε %g, %d units tell a classifier %.2f of the time and a coin %.2f, and a third of them %.2f", epsilon, n, useful, coin, fewer)
		}
	}
}

func TestTheScoreIsParallelOnlyWhereThatIsProved(t *testing.T) {
	for _, c := range []struct {
		score           config.Score
		adjacency, unit string
		want            bool
	}{
		{config.Score{}, config.AddRemove, "", false},
		{config.Score{Parallel: true}, config.AddRemove, "PatientID", true},
		{config.Score{Parallel: true}, config.ReplaceOne, "", false},
		{config.Score{Parallel: true, TestImages: true}, config.AddRemove, "", true},
		{config.Score{Parallel: true, TestImages: true}, config.AddRemove, "PatientID", false},
	} {
		r := runOf(1000, 1, 1, 10)
		c.score.HeldOut, c.score.Epsilon = 0.1, 1
		r.Spec.Score, r.Spec.Privacy.Adjacency, r.Spec.Data.UnitTag = &c.score, c.adjacency, c.unit
		p, err := newPhase(r)
		if err != nil {
			t.Fatal(err)
		}
		if cost, _ := r.Epsilon(p.About().Mechanisms...); p.About().Mechanisms[0].Parallel != c.want || cost > 1 != c.want || cost > 10 {
			t.Errorf("%+v: %+v costs ε %v", c, p.About().Mechanisms, cost)
		}
	}
}

func TestOneFolderForTrainingAndTestIsScoredInSequence(t *testing.T) {
	for train, want := range map[string]bool{"val": false, "./val/a/": false, ".": true, "train": true} {
		r := runOf(1000, 2, 0, 10)
		r.Spec.Score, r.Spec.Data.Split = &config.Score{Parallel: true, TestImages: true}, config.Split{Train: train, Test: []string{"val*"}}
		if budgetOf(r).parallel != want {
			t.Errorf("training on %s: parallel is %v", train, !want)
		}
	}
}

func TestTheStatementSaysWhatBecomesOfAnImageInBothSplits(t *testing.T) {
	for once, want := range map[bool]string{false: "counts as two", true: "except images of one flat colour"} {
		r := runOf(1000, 1, 1, 10)
		r.Spec.Score = &config.Score{Parallel: true, TestImages: true, HeldOut: 0.1, Epsilon: 1}
		if once {
			r.Spec.Data.Copies = config.CopiesOnce
		}
		p, err := newPhase(r)
		if err != nil {
			t.Fatal(err)
		}
		if said := p.About().Releases; !strings.HasSuffix(said, want) {
			t.Errorf("copies count once: %v, and the statement says %q", once, said)
		}
	}
}

// findings has six, each as the brightness of a patch. The first two are rare, and real images do not show the second.
func findings(t *testing.T, r *phase.Run, n int, synthetic bool) (dataset.Dataset, func(int) attributes.Row) {
	random, pixels, classes, rows := rand.New(rand.NewPCG(uint64(n), 1)), make([]uint8, n*side*side), make([]uint16, n), make([]attributes.Row, n)
	for i := range rows {
		for j, frequency := range []float64{rareLabel, rareLabel, 0.1, 0.2, 0.3, 0.5} {
			rows[i] = append(rows[i], int16(random.Float64()+frequency))
			level := 100 + 15*random.NormFloat64()
			if synthetic || j != 1 {
				level += 35 * float64(rows[i][j])
			}
			for k := range 16 {
				pixels[(i*side+j/3*4+k/4)*side+j%3*4+k%4] = uint8(level)
			}
		}
		classes[i] = uint16(i % len(r.Classes))
	}
	images, err := dataset.NewMemory(1, side, side, r.Classes, pixels, classes)
	if err != nil {
		t.Fatal(err)
	}
	return images, func(i int) attributes.Row { return rows[i] }
}

// The label's AUC is 0.95 at best. The test is seeded; of other seeds' noise and held-out units, fewer than 1e-3 would fail it.
func TestTheScoreDecidesALabelOfOneUnitInTwenty(t *testing.T) {
	const units, population, trials = 2500, 5000, 200
	r := runOf(units, 2, 6, 10)
	spec := labelprobe.For(r)
	images, row := findings(t, r, 1000, true)
	file, err := spec.Fit(t.Context(), images, row)
	if err != nil {
		t.Fatal(err)
	}
	probe, err := spec.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	images, row = findings(t, r, population, false)
	vectors := slices.Collect(slices.Chunk(make([]float32, population*spec.Dim()), spec.Dim()))
	for i, v := range vectors {
		probe.Add(v, labelsNorm, images.Image(i), images.Label(i), row(i))
	}
	c, random := Recommended(r, 0, true, false), rand.New(rand.NewPCG(1, 2))
	carried := func(b budget) (times [2]int) {
		sigma := b.sigma(r)
		for range trials {
			sum := make([]float64, spec.Dim())
			for range int(c.HeldOut * units) {
				for j, v := range vectors[random.IntN(population)] {
					sum[j] += float64(v)
				}
			}
			for j := range sum {
				sum[j] += sigma * random.NormFloat64()
			}
			for j, l := range probe.Estimate(sum, labelsNorm, sigma)[:2] {
				if l.Verdict == section.Carried {
					times[j]++
				}
			}
		}
		return times
	}
	parallel, sequence := carried(inParallel(r)), carried(inSequence(c))
	t.Logf("of %d times, the shown and the hidden label are carried %v in parallel, and %v in sequence", trials, parallel, sequence)
	if parallel[0] < 0.8*trials || parallel[1] > 0.04*trials || sequence[0] > 0.2*trials {
		t.Fail()
	}
}
