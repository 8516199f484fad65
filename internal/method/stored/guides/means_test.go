package guides

import (
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/device/numeric/linalg"
)

// Four members get three places in component 0. The one that leans least toward it must go to the other.
func TestMembersChooseWithinTheQuotas(t *testing.T) {
	t.Parallel()
	m := Means{Classes: 1, N: 2, Dim: 1, Offsets: []float32{1, -2}, Proportions: []float32{0.7, 0.3}}
	if got := m.Assign(0, [][]float32{{3}, {1}, {4}, {2}}, []float32{1}, []float32{1}); !slices.Equal(got, []int{0, 1, 0, 0}) {
		t.Errorf("the members have the components %v", got)
	}
	if targets := m.Targets([]float32{5}, 4); linalg.Abs(3*targets[0]+targets[1]-4*5) > 1e-5 || targets[0]-targets[1] != 3 {
		t.Errorf("the targets %v lose the class's mean, or the components' difference", targets)
	}
}
