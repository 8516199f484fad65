package task

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device/cpu"
)

// TestVersionNamesTheContributions pins a sum of each kind of step, of images and of units.
// Where another one is right, Version grows with it: workers that compute the one and the
// other must not share a step.
func TestVersionNamesTheContributions(t *testing.T) {
	for kind, want := range map[string]string{"cpu-f32-4": "4: 38bd70f1e96337cb"} {
		if got := contributionsOn(t, kind); got != want {
			t.Errorf("the contributions of this version on %s are %s, not %s", kind, got, want)
		}
	}
}

func contributionsOn(t *testing.T, kind string) string {
	t.Helper()
	dev, err := cpu.OfKind(kind)
	if err != nil {
		t.Fatal(err)
	}
	n, err := tinyOn(dev)
	if err != nil {
		t.Fatal(err)
	}
	h := sha256.New()
	for _, units := range []*dataset.Units{dataset.EachImage(testExamples), dataset.Grouped([]uint32{0, 1, 0, 2, 3, 4, 0, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20})} {
		ids := allIDs()[:units.Len()]
		g := n.gradient(t, 1, n.lanes)
		g.Units, g.Absent = units, 0.3
		sum := make([]int32, n.mechanism.Dim+1)
		accumulate(t, g, ids, sum)
		binary.Write(h, binary.LittleEndian, sum)
		p := newPrototypes(t, noisyImages(testExamples))
		p.Units = units
		sum = make([]int32, p.Mechanism.Dim+1)
		if err := p.Accumulate(t.Context(), 0, planKey, ids, sum); err != nil {
			t.Fatal(err)
		}
		binary.Write(h, binary.LittleEndian, sum)
	}
	return fmt.Sprintf("%d: %.8x", Version, h.Sum(nil))
}
