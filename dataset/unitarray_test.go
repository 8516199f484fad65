package dataset

import (
	"math"
	"slices"
	"strings"
	"testing"
)

func TestAnArrayAsUnit(t *testing.T) {
	for name, c := range map[string]struct {
		array []byte
		want  []int // nil: refused
	}{
		"numbers":        {int64s(-7, 70000, -7), []int{0, 1, 0}},
		"long numbers":   {int64s(1<<60, 1<<60+1, 1<<60), []int{0, 1, 0}},
		"text":           {npyFile(npyDictOf("|S2", "3,"), []byte("a b\x00a\x00")...), []int{0, 1, 0}},
		"floats":         {floats("3,", 2, 1, 1), []int{0, 1, 1}},
		"rounded floats": {floats("3,", 1e17, 1, 1), nil},
		"missing":        {floats("3,", math.NaN(), 1, 1), nil},
		"too few":        {int64s(1, 2), nil},
	} {
		s := Source{Kind: KindNPZ, Classes: ab, Folder: tree(t, map[string][]byte{"d.npz": npzOf(t, map[string][]byte{
			"x_train": npyBytes(3, 2, 2), "y_train": int64s(0, 1, 0), "patient_id": c.array,
			"x_test": npyBytes(3, 2, 2), "y_test": int64s(0, 1, 0), "patient_id_test": int64s(5, 5, 6),
		})})}
		for split, want := range map[Split][]int{Train: c.want, Test: {0, 0, 1}} {
			o, err := s.Open(split)
			if err != nil {
				t.Fatal(err)
			}
			u, err := Grouping{Array: "patient_id"}.Of(o)
			if (err != nil) != (want == nil) || err == nil && !slices.Equal(u.ofImages(), want) {
				t.Errorf("%s, %s: %+v, %v", name, split, u, err)
			}
			told := func(u *Units) bool {
				return strings.Contains(o.People(u, false).Detail(), `data.unit_array: "patient_id"`)
			}
			if split == Train && (!told(EachImage(3)) || err == nil && told(u)) {
				t.Errorf("%s: the owner must be told of the array exactly if it is unused", name)
			}
		}
	}
}
