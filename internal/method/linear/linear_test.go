package linear

import (
	"cmp"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/classifier"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/linearmodel"
	"github.com/dploda/dploda/internal/phase/phasetest"
	"github.com/dploda/dploda/internal/phase/task"
	"github.com/dploda/dploda/model/pretrained"
)

// lit are noisy images in which one of ten has a bright top, and every third a bright bottom.
func lit(t *testing.T, seed, n int) (dataset.Dataset, func(image int) attributes.Row) {
	const side = 8
	random, pixels, labels := phasetest.Random(seed), make([]uint8, n*side*side), make([]uint16, n)
	for i := range n {
		if i%10 == 0 {
			labels[i] = 1
		}
		for j := range side * side {
			level := 60 + random.Intn(80)
			if top := j < side*side/2; top && labels[i] == 1 || !top && i%3 == 0 {
				level += 25
			}
			pixels[i*side*side+j] = uint8(level)
		}
	}
	data, err := dataset.NewMemory(1, side, side, []string{"common", "rare"}, pixels, labels)
	must(t, err)
	return data, func(i int) attributes.Row { return attributes.Row{int16(min(i%3, 1))} }
}

func train(t *testing.T, r *phase.Run, w *phase.Worker, epsilon float64) linearmodel.Classifier {
	c, height, width := w.Data.Shape()
	r.Encoder, r.Base = vit.Random(1), &pretrained.Base{Traits: pretrained.Traits{Image: [3]int{c, height, width}}}
	r.Spec = cmp.Or(r.Spec, new(config.RunSpec))
	r.Spec.Guide = &config.Guide{LinearShare: 0.5}
	r.Spec.Data.NominalSize = w.Units.Len()
	r.Spec.Privacy = config.Privacy{Epsilon: epsilon, Delta: 1e-5}
	p, err := Method.New(r)
	must(t, err)
	w.Device = cpu.New()
	m, err := linearmodel.Decode(phasetest.Steps(t, p, w, new(phase.Coordinator), nil))
	must(t, err)
	trained, err := m.On(r.Encoder, w.Device, 1)
	must(t, err)
	return trained
}

func TestEveryLabelIsLearnt(t *testing.T) {
	const images = 900
	data, row := lit(t, 1, images)
	sometimes := func(i int) attributes.Row {
		if i%4 == 1 {
			return attributes.Row{attributes.Unknown}
		}
		return row(i)
	}
	patients := make([]uint32, images)
	for i := range patients {
		patients[i] = uint32(i / 3)
	}
	bottom := attributes.Schema{{Name: "bottom", Values: []string{"bright", "dark"}}}
	for name, c := range map[string]struct {
		phase.Run
		phase.Worker
	}{
		"a rare class":    {phase.Run{Classes: data.Classes()}, phase.Worker{Units: dataset.EachImage(images)}},
		"by patient":      {phase.Run{Classes: data.Classes()}, phase.Worker{Units: dataset.Grouped(patients)}},
		"several labels":  {phase.Run{Classes: data.Classes(), Attributes: bottom}, phase.Worker{Units: dataset.EachImage(images), Attributes: sometimes}},
		"without a class": {phase.Run{Classes: []string{"all"}, Attributes: bottom}, phase.Worker{Units: dataset.EachImage(images), Attributes: sometimes}},
	} {
		c.Data = data
		trained := train(t, &c.Run, &c.Worker, 8)
		test, _ := lit(t, 2, 300)
		right, all, i := map[[2]int]float64{}, map[[2]int]float64{}, 0
		must(t, trained.EachInput(t.Context(), test, dataset.AllStudies(test), func(input []float32) {
			for label, p := range trained.Probabilities(input) {
				value := test.Label(i)
				if trained.Labels[label].Name == "bottom" {
					value = int(row(i)[0])
				}
				if all[[2]int{label, value}]++; linearmodel.Best(p) == value {
					right[[2]int{label, value}]++
				}
			}
			i++
		}))
		for label, l := range trained.Labels {
			recall := func(value int) float64 { return right[[2]int{label, value}] / all[[2]int{label, value}] }
			if balanced := (recall(0) + recall(1)) / 2; balanced < 0.8 {
				t.Errorf("%s: %s has a balanced accuracy of %.2f", name, l.Name, balanced)
			}
		}
	}
}

// inThreePlanes makes a study of every three images, one for each plane.
type inThreePlanes struct{ dataset.Dataset }

func (inThreePlanes) Views() func(int) dataset.View {
	return func(image int) dataset.View {
		return dataset.View{Study: int32(image / codec.PlaneCount), Plane: codec.Plane(image % codec.PlaneCount)}
	}
}

// brightInOnePlane are studies whose class is the plane of their bright image, so that neither one image nor the mean of
// all three tells it.
func brightInOnePlane(t *testing.T, seed, studies int) dataset.Dataset {
	const side = 8
	random := phasetest.Random(seed)
	var pixels []uint8
	var labels []uint16
	for image := range studies * codec.PlaneCount {
		class := image / codec.PlaneCount % 2
		labels = append(labels, uint16(class))
		for j := range side * side {
			level := 60 + random.Intn(80)
			if image%codec.PlaneCount == class && j < side*side/2 {
				level += 40
			}
			pixels = append(pixels, uint8(level))
		}
	}
	data, err := dataset.NewMemory(1, side, side, []string{"axial", "coronal"}, pixels, labels)
	must(t, err)
	return inThreePlanes{data}
}

func TestPlanesAreToldApart(t *testing.T) {
	data, test := brightInOnePlane(t, 1, 200), brightInOnePlane(t, 2, 100)
	volumes := make([]uint32, data.Len())
	for i := range volumes {
		volumes[i] = uint32(i / codec.PlaneCount)
	}
	accuracy := func(plane string) float64 {
		r := &phase.Run{Classes: data.Classes(), Spec: &config.RunSpec{Data: config.Data{Slices: config.Slices{Count: 1, Plane: plane}}}}
		trained := train(t, r, &phase.Worker{Data: data, Units: dataset.Grouped(volumes)}, 8)
		studies := dataset.AllStudies(test)
		answers, err := trained.Answer(t.Context(), test, studies)
		must(t, err)
		return classifier.Accuracy(dataset.FirstImages(test, studies), task.Classes(answers))
	}
	if apart, pooled := accuracy(config.AllPlanes), accuracy(""); apart < 0.9 || pooled > 0.7 {
		t.Errorf("the accuracy is %.2f with the planes apart, and %.2f with all in one mean", apart, pooled)
	}
}

func TestDegenerateImagesGiveNumbers(t *testing.T) {
	phasetest.Degenerate(t, func(t *testing.T, data dataset.Dataset, epsilon float64) {
		trained := train(t, &phase.Run{Classes: []string{"a", "b", "c"}}, &phase.Worker{Data: data, Units: dataset.EachImage(data.Len())}, epsilon)
		must(t, trained.EachInput(t.Context(), data, dataset.AllStudies(data), func(input []float32) {
			if p := trained.Probabilities(input)[0]; slices.ContainsFunc(p, func(v float32) bool { return !(0 <= v && v <= 1) }) {
				t.Errorf("the probabilities are %v", p)
			}
		}))
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
