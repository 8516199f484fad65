package pretraining

import (
	"cmp"
	"slices"

	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase/task"
)

// publicPrototypes draws training prototypes: the pooled mean of a few other
// drawings of the example's class, with some noise. The built-in bases were made
// with them, and a base that starts from one of these keeps its input channel.
type publicPrototypes struct {
	pooled   [][]float32 // by example
	members  [][]int     // by class
	pixels   int
	clusters int // config.Train.PrototypeClusters
}

// Bounds of a prototype's number of images, and of its noise.
const (
	fewestMembers, mostMembers = 2, 19
	mostPrototypeNoise         = 0.15
)

func newPublicPrototypes(source task.Source, side, clusters int) *publicPrototypes {
	d := source.Data
	f := &publicPrototypes{members: make([][]int, len(d.Classes())), pixels: len(pooled(source, 0, side)), clusters: clusters}
	for i := range d.Len() {
		f.pooled = append(f.pooled, pooled(source, i, side))
		f.members[d.Label(i)] = append(f.members[d.Label(i)], i)
	}
	return f
}

// draw fills dst with a prototype for example at of the class label.
func (f *publicPrototypes) draw(dst []float32, s *draws.Stream, at, label int) {
	clear(dst)
	others := f.others(s, at, label)
	for _, m := range others {
		for i, v := range f.pooled[m] {
			dst[i] += v
		}
	}
	noise := float32(s.Uniform(0, mostPrototypeNoise))
	for i := range dst {
		mean := dst[i] / float32(max(1, len(others)))
		dst[i] = float32(2*min(1, max(0, mean+float32(noise*float32(s.Normal()))))) - 1 // 0 stands for no prototype
	}
}

// others are the drawings of the class whose mean is the prototype of example at, never
// itself: that would hand the network its answer. They are the nearest of up to clusters times as many.
func (f *publicPrototypes) others(s *draws.Stream, at, label int) []int {
	members := f.members[label]
	if len(members) == 0 { // a picture of a class that no image has
		return nil
	}
	count := fewestMembers + s.Intn(mostMembers-fewestMembers+1)
	from := count
	if f.clusters > 1 {
		from *= 1 + s.Intn(f.clusters)
	}
	var others []int
	for range from {
		if m := members[s.Intn(len(members))]; m != at {
			others = append(others, m)
		}
	}
	if from == count || len(others) <= count {
		return others
	}
	if at < 0 { // a picture of no example: of any cluster
		at = others[0]
	}
	distance := make(map[int]float32, len(others))
	for _, m := range others {
		var sum float32
		for i, v := range f.pooled[m] {
			d := v - f.pooled[at][i]
			sum += float32(d * d)
		}
		distance[m] = sum
	}
	slices.SortStableFunc(others, func(a, b int) int { return cmp.Compare(distance[a], distance[b]) })
	return others[:count]
}
