package pretraining

import (
	"sync"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/watch"
)

const stageEncode = "encode"

// evenly picks n images, as many of each class as there are, in the data's order.
func evenly(data dataset.Dataset, n int) []int {
	byClass := make([][]int, len(data.Classes()))
	for i := range data.Len() {
		byClass[data.Label(i)] = append(byClass[data.Label(i)], i)
	}
	taken := make([]bool, data.Len())
	for round := 0; n > 0; round++ {
		for _, ids := range byClass {
			if round < len(ids) && n > 0 {
				taken[ids[round]] = true
				n--
			}
		}
	}
	var ids []int
	for i, t := range taken {
		if t {
			ids = append(ids, i)
		}
	}
	return ids
}

// watched tells an observer how many of the images were asked for.
type watched struct {
	dataset.Dataset
	obs  watch.Observer
	mu   sync.Mutex
	done int
}

func (w *watched) Image(i int) []uint8 {
	w.count()
	return w.Dataset.Image(i)
}

func (w *watched) count() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.done++; w.done%100 == 0 || w.done == w.Len() {
		w.obs.Progress(watch.Progress{Stage: stageEncode, Done: w.done, Total: w.Len(), Unit: "images"})
	}
}
