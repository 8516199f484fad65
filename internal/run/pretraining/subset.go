package pretraining

import (
	"slices"
	"sync"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/system/watch"
)

const stageEncode = "encode"

// evenly picks n images, as many of each class as there are, in the data's order.
func evenly(data dataset.Dataset, n int) []int {
	byClass := make([][]int, len(data.Classes()))
	for i := range data.Len() {
		byClass[data.Label(i)] = append(byClass[data.Label(i)], i)
	}
	var taken []int
	for round := 0; len(taken) < n; round++ {
		for _, ids := range byClass {
			if round < len(ids) && len(taken) < n {
				taken = append(taken, ids[round])
			}
		}
	}
	slices.Sort(taken)
	return taken
}

// watched tells an observer how many of the images were asked for.
type watched struct {
	dataset.Dataset
	obs  watch.Observer
	mu   sync.Mutex
	done int
}

func (w *watched) Image(i int) []uint8 {
	w.mu.Lock()
	if w.done++; w.done%100 == 0 || w.done == w.Len() {
		w.obs.Progress(watch.Progress{Stage: stageEncode, Done: w.done, Total: w.Len(), Unit: "images"})
	}
	w.mu.Unlock()
	return w.Dataset.Image(i)
}
