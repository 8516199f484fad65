package task

import (
	"math"
	"slices"
	"testing"

	"github.com/dploda/dploda/dp/clip"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/stored/distill" //lint:ignore SA1019 released configs need it
)

// newClusters has the images and units of newTeacher.
func newClusters(t *testing.T) *Clusters {
	teacher := newTeacher(t, 0, 1)
	spec := distill.Spec{Classes: len(teacher.Data.Classes()), PerClass: 2, Dimensions: teacher.Encoder.Dimensions(), Channels: 1}
	m, err := plan.New(plan.Spec{Phase: "clusters", SampleRate: 1, Nominal: 20, NoiseMultiplier: 1, ClipNorm: distill.Norm, Dim: spec.Dim(), Steps: 4})
	if err != nil {
		t.Fatal(err)
	}
	return teacher.Clusters(m, distill.NewClustering(spec, 0.1))
}

func (c *Clusters) sumOf(t *testing.T, ids ...uint32) []int32 {
	t.Helper()
	sum := make([]int32, c.mechanism.Dim+1)
	if err := c.Accumulate(t.Context(), 0, [32]byte{}, ids, sum); err != nil {
		t.Fatal(err)
	}
	return sum
}

// A unit adds at most Δ, be its images of many classes, and the same integers in any company.
func TestTheClustersSumIsOfSingleUnits(t *testing.T) {
	c := newClusters(t)
	dim, delta := c.mechanism.Dim, uint64(c.mechanism.Delta)
	want := make([]int32, dim+1)
	var ids []uint32
	for id := range uint32(c.teacher.Units.Len()) {
		v := c.sumOf(t, id)
		if !clip.Within(v[:dim], delta*delta) || clip.Within(v[:dim], delta*delta/10) {
			t.Errorf("unit %d exceeds the sensitivity, or is far below", id)
		}
		addTo(want, v)
		ids = append(ids, id)
	}
	if !slices.Equal(newClusters(t).sumOf(t, ids...), want) {
		t.Error("the sum is not that of single units")
	}
	want = c.sumOf(t, 1)
	want[dim]++
	c.teacher.features[0][3] = float32(math.NaN())
	if !slices.Equal(c.sumOf(t, 0, 1), want) {
		t.Error("a unit whose features are no numbers has changed the sum, or was not counted")
	}
}

// Before each step, a worker drops the tasks of all other phases.
func TestFeaturesLastFromTheTeacherToTheClusters(t *testing.T) {
	c := newClusters(t)
	c.teacher.sumOf(t, 1)
	c.Drop()
	c.teacher.Drop()
	if err := c.SetParameters(c.clustering.State()); err != nil || c.teacher.features == nil {
		t.Fatalf("they are gone when the clusters begin (%v)", err)
	}
	if c.Drop(); c.teacher.features != nil {
		t.Error("they outlast the clusters")
	}
}
