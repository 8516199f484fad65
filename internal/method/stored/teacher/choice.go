package teacher

import (
	"cmp"
	"slices"
)

// leastChosen is how many images it takes to stand for a class.
const leastChosen = 10

// Choose sorts public images into their likeliest classes, the surest first. A class gets none where they would be
// fewer than leastChosen.
func (t *Teacher) Choose(features [][]float32) [][]int {
	byClass := make([][]int, t.Classes())
	sure := make([]float32, len(features))
	for i, f := range features {
		var class int
		if class, sure[i] = t.Predict(f); class >= 0 {
			byClass[class] = append(byClass[class], i)
		}
	}
	for k, ids := range byClass {
		slices.SortStableFunc(ids, func(a, b int) int { return cmp.Compare(sure[b], sure[a]) })
		if len(ids) < leastChosen {
			byClass[k] = nil
		}
	}
	return byClass
}
