package labelprobe

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/numeric/linalg"
	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/phase/section"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func yesNo(name string) attributes.Attribute {
	return attributes.Attribute{Name: name, Values: []string{"0", "1"}}
}

var spec = Spec{Classes: 2, Shape: device.Shape{C: 1, H: 12, W: 12}, Schema: attributes.Schema{
	{Name: "visible", Values: []string{"a", "b", "c"}}, yesNo("rare"), yesNo("only in synthetic images"),
	yesNo("mostly the class"), yesNo("the class"), yesNo("mostly unknown"), yesNo("never drawn"), yesNo("only in real images"),
}}

// collection shows the class and each of the first three attributes as the brightness of a band.
func collection(t testing.TB, n int, synthetic bool) (dataset.Dataset, func(int) attributes.Row) {
	random := rand.New(rand.NewPCG(uint64(n), 1))
	coin := func(p float64) int16 { return int16(random.Float64() + p) }
	var pixels []uint8
	var classes []uint16
	var rows []attributes.Row
	for i := range n {
		class := int16(i % 2)
		row := attributes.Row{int16(random.IntN(3)), coin(0.04), coin(0.5), class ^ coin(0.25), class, 0, 0, coin(0.5)}
		row[5] = row[2]
		for _, band := range []int16{row[0], row[1], row[2], class} {
			for range 36 {
				pixels = append(pixels, uint8(40+50*int(band)+random.IntN(80)))
			}
		}
		if !synthetic {
			row[2], row[6], row[7] = coin(0.5), coin(0.5), row[2]
			if i > 6 {
				row[5] = attributes.Unknown
			}
		}
		classes, rows = append(classes, uint16(class)), append(rows, row)
	}
	images, err := dataset.NewMemory(1, 12, 12, []string{"x", "y"}, pixels, classes)
	must(t, err)
	return images, func(i int) attributes.Row { return rows[i] }
}

func fitted(t testing.TB, n int) *Probe {
	images, row := collection(t, n, true)
	file, err := spec.Fit(t.Context(), images, row)
	must(t, err)
	p, err := spec.Open(file)
	must(t, err)
	return p
}

func TestVerdictsTellLabelsApart(t *testing.T) {
	images, row := collection(t, 1600, false)
	labels, err := fitted(t, 300).Measure(t.Context(), images, row)
	must(t, err)
	for j, want := range []section.Verdict{
		section.Carried, section.Carried, section.NotCarried, section.FollowsClass, section.FollowsClass, section.TooFewUnits, section.NotCarried, section.NotCarried,
	} {
		if l := labels[j]; l.Verdict != want {
			t.Errorf("%s: %s; want %s", l.Name, l.Sentence(), want)
		}
	}
	if labels[2].AUC == nil || labels[7].AUC != nil {
		t.Errorf("only a label that was learned has an AUC:\n%s", labels.Text())
	}
	if auc := labels[3].ByClass; math.Abs(auc.Value-0.75) > 0.04 {
		t.Errorf("a label that is the class three times in four has %v by the class", auc)
	}
}

func TestAnImageStaysWithinItsNorm(t *testing.T) {
	p := fitted(t, 1) // which leaves a class empty, and all features constant
	for class := range spec.Classes {
		for value, want := range map[int16]float32{1: 2, attributes.Unknown: 0} {
			histograms := make([]float32, spec.Dim())
			p.Add(histograms, 2, make([]uint8, spec.Shape.Len()), class, slices.Repeat(attributes.Row{value}, len(spec.Schema)))
			if norm := linalg.Norm(histograms); !(linalg.Abs(norm-want) < 1e-5) {
				t.Errorf("class %d, all values %d: the norm is %v", class, value, norm)
			}
		}
	}
}

// simulate releases histograms of a finding whose scores are normal, with an effect within the
// classes. Both the finding's frequency and a shift of the scores grow with the class.
func simulate(random *rand.Rand, units int, effect, shift, sigma float64) section.Label {
	p := &Probe{
		Spec: Spec{Schema: attributes.Schema{yesNo("")}, Classes: 2}, targets: []target{{0, 1}},
		weights: slices.Repeat([]float32{1}, dimensions), frequencies: []float32{0.1, 0.3}, norms: []float32{1, 1},
	}
	sum := make([]float64, p.Dim())
	for i := range units {
		k := i % 2
		outcome := int(random.Float64() + float64(p.frequencies[k]))
		bin, _ := slices.BinarySearch(edges[:], float32(random.NormFloat64()+effect*float64(outcome)+shift+float64(k)))
		sum[p.firstBin(k, 0, outcome)+bin] += math.Sqrt(float64(p.squaredWeight(k, 0, outcome)))
	}
	for i := range sum {
		sum[i] += sigma * random.NormFloat64()
	}
	return p.Estimate(sum, 1, sigma)[0]
}

func TestNoiseRarelyGivesAFalseVerdict(t *testing.T) {
	const trials = 400
	random := rand.New(rand.NewPCG(1, 2))
	for _, units := range []int{0, 30, 300, 2000} {
		for _, sigma := range []float64{0, 3, 15} {
			praised, skewed, blamed, squares := 0, 0, 0, 0.
			for range trials {
				l := simulate(random, units, 0, -0.5, sigma)
				if l.Verdict == section.Carried {
					praised++
				}
				if l.AUC != nil {
					squares += math.Pow((l.AUC.Value-chance)/l.AUC.Error, 2)
				}
				if simulate(random, units, 0, -3, sigma).Verdict == section.Carried { // nearly all are tied, which skews the ranks
					skewed++
				}
				for _, shift := range []float64{-0.5, 6} { // the AUC is 0.64; the second leaves only ties
					if simulate(random, units, 0.5, shift, sigma).Verdict == section.NotCarried {
						blamed++
					}
				}
			}
			if praised = max(praised, skewed); max(praised, blamed) > trials/50 {
				t.Errorf("%d units, noise %g: %d are falsely carried, and %d falsely not", units, sigma, praised, blamed)
			}
			if ratio := math.Sqrt(squares / trials); units == 2000 && math.Abs(ratio-1) > 5/math.Sqrt(2*trials) {
				t.Errorf("noise %g: the error is %.2f times the stated one", sigma, ratio)
			}
		}
	}
}

func FuzzOpen(f *testing.F) {
	small := Spec{Schema: spec.Schema[1:2], Classes: 1, Shape: spec.Shape}
	for _, s := range []Spec{small, spec} {
		file, err := safetensors.Encode(s.empty().tensors(), map[string]string{"format": format})
		must(f, err)
		for _, n := range []int{2, 30, len(file)} {
			f.Add(file[:n])
		}
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		if p, err := small.Open(file); err == nil {
			p.Add(make([]float32, p.Dim()), 1, make([]uint8, p.Shape.Len()), 0, attributes.Row{1})
		}
	})
}

// BenchmarkFit takes 1,024 colour images of 128 pixels.
func BenchmarkFit(b *testing.B) {
	const n = 1024
	large := Spec{spec.Schema, spec.Classes, device.Shape{C: 3, H: 128, W: 128}}
	images, row := collection(b, n, true)
	images, err := dataset.Transform{Resize: [2]int{128, 128}, Channels: dataset.RGB}.Apply(images)
	must(b, err)
	for b.Loop() {
		_, err := large.Fit(b.Context(), images, row)
		must(b, err)
	}
}

func TestTheClassGetsAVerdict(t *testing.T) {
	for want, c := range map[section.Verdict]section.ClassScore{
		section.Carried: {Images: 100, Recall: new(0.7)}, section.NotCarried: {Images: 500, Recall: new(0.5)}, section.TooFewUnits: {Images: 10, Recall: new(0.7)},
	} {
		if got := ClassRow("", &section.Scores{Classes: []section.ClassScore{c, c}}, nil).Verdict; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
