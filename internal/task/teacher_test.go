package task

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/drawn"
	"github.com/dploda/dploda/internal/nn/encoder"
	"github.com/dploda/dploda/internal/stored/teacher" //lint:ignore SA1019 released configs need it
)

// newTeacher is the task after so many steps on made-up sums. Unit 0 has images of several classes.
func newTeacher(t *testing.T, steps, threads int) *Teacher {
	t.Helper()
	data := drawn.Shapes(1, 24)
	e, err := encoder.Shipped()
	if err != nil {
		t.Fatal(err)
	}
	spec := teacher.Spec{Classes: len(data.Classes()), Dimensions: e.Dimensions(), Steps: 4, Nominal: 20}
	m, err := plan.New(plan.Spec{Phase: "teacher", SampleRate: 1, Nominal: 20, NoiseMultiplier: 1, ClipNorm: teacher.Norm, Dim: spec.Dim(), Steps: 4})
	if err != nil {
		t.Fatal(err)
	}
	training, sum := teacher.NewTraining(spec, 0.1), make([]float32, spec.Dim())
	for step := range steps {
		for i := range sum {
			sum[i] = float32((i+step)%7) / 4
		}
		if err := training.Update(step, sum); err != nil {
			t.Fatal(err)
		}
	}
	owners := make([]uint32, data.Len())
	for i := range owners {
		owners[i] = uint32(max(0, i-4))
	}
	return &Teacher{Mechanism: m, Data: data, Units: dataset.Grouped(owners), Training: training, Encoder: e, Device: cpu.New(), Threads: threads}
}

func (task *Teacher) sumOf(t *testing.T, ids ...uint32) []int32 {
	t.Helper()
	sum := make([]int32, task.Mechanism.Dim+1)
	if err := task.Accumulate(t.Context(), 0, [32]byte{}, ids, sum); err != nil {
		t.Fatal(err)
	}
	return sum
}

// A unit adds at most Δ, and the same integers in any company, on any threads, with its features
// kept or new.
func TestATeachersSumIsOfSingleUnits(t *testing.T) {
	for steps := range 3 {
		alone := newTeacher(t, steps, 1)
		dim, delta := alone.Mechanism.Dim, uint64(alone.Mechanism.Delta)
		want := make([]int32, dim+1)
		var ids []uint32
		clipped := 0
		for id := range uint32(alone.Units.Len()) {
			v := alone.sumOf(t, id)
			if !clip.Within(v[:dim], delta*delta) {
				t.Errorf("step %d: unit %d exceeds the sensitivity", steps, id)
			}
			if !clip.Within(v[:dim], delta*delta/100*99) {
				clipped++
			}
			addTo(want, v)
			ids = append(ids, id)
		}
		if clipped == 0 || !slices.Equal(newTeacher(t, steps, 3).sumOf(t, ids...), want) || !slices.Equal(alone.sumOf(t, ids...), want) {
			t.Errorf("step %d: %d units reach the bound, or the sum is not that of single ones", steps, clipped)
		}
	}
}

func TestATeachersUnitIsTheMeanOfItsImages(t *testing.T) {
	grouped, single := newTeacher(t, 0, 1), newTeacher(t, 0, 1)
	single.Units = dataset.EachImage(single.Data.Len())
	images := grouped.Units.Images(0)
	got, each := grouped.sumOf(t, 0), single.sumOf(t, images...)
	for i := range got {
		if want := float64(each[i]) / float64(len(images)); math.Abs(float64(got[i])-want) > 1+1e-4*math.Abs(want) {
			t.Fatalf("coordinate %d is %d, the mean of %d images %v", i, got[i], len(images), want)
		}
	}
}

func TestFeaturesThatAreNoNumbersAddNothingSilently(t *testing.T) {
	for steps := range 2 {
		task := newTeacher(t, steps, 1)
		task.sumOf(t, 0)
		task.features[task.Units.Images(0)[0]][3] = float32(math.Inf(1))
		want := task.sumOf(t, 1)
		want[len(want)-1]++
		if !slices.Equal(task.sumOf(t, 0, 1), want) {
			t.Errorf("step %d: the unit has changed the sum, or was not counted", steps)
		}
	}
}
