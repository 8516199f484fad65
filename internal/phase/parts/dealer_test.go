package parts

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/fleet/workqueue"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/watch"
)

// machine is a worker of a set speed, in images a second. It computes whole micro-batches.
type machine struct {
	lanes int
	speed float64
}

var (
	processor = machine{16, 4}
	gpu       = machine{256, 50 * processor.speed}
	slow      = machine{16, processor.speed / 10}

	fleets = [][]machine{
		{processor}, {gpu}, {processor, processor, processor}, {gpu, processor, processor, processor, slow},
		append(slices.Repeat([]machine{processor}, 24), gpu, slow),
	}
)

// world is a fleet's queue and its workers, in simulated time.
type world struct {
	queue    *workqueue.Queue
	now      time.Time
	machines map[string]machine
	busy     map[string]job
	images   map[uint64]int // of each piece
	settled  func(id uint64, by string, took time.Duration)
}

type job struct {
	piece      uint64
	began, end time.Time
	withdrawn  bool
}

func newWorld(fleet []machine) *world {
	w := &world{queue: workqueue.New(3, 1000), machines: map[string]machine{}, busy: map[string]job{}, images: map[uint64]int{}}
	w.queue.UseClock(func() time.Time { return w.now })
	for i, m := range slices.Backward(fleet) { // the last one comes first by name
		name := fmt.Sprintf("w%02d", len(fleet)-i)
		w.machines[name] = m
		w.queue.Ready(name)
	}
	return w
}

func (w *world) add(images int, hint workqueue.Hint) uint64 {
	id := uint64(len(w.images) + 1)
	w.images[id] = images
	w.carryOut(w.queue.AddHinted(id, hint))
	return id
}

func (w *world) carryOut(actions []workqueue.Action) {
	for _, a := range actions {
		switch a := a.(type) {
		case workqueue.Send:
			m := w.machines[a.Worker]
			padded := (w.images[a.Piece] + m.lanes - 1) / m.lanes * m.lanes
			w.busy[a.Worker] = job{piece: a.Piece, began: w.now, end: w.now.Add(time.Duration(float64(padded) / m.speed * float64(time.Second)))}
		case workqueue.Withdraw:
			j := w.busy[a.Worker]
			j.end, j.withdrawn = w.now.Add(100*time.Millisecond), true
			w.busy[a.Worker] = j
		}
	}
}

// advance goes to the next answer, or to the fleet's next look at its clock.
func (w *world) advance() {
	first, at := "", w.now.Add(250*time.Millisecond)
	for _, name := range slices.Sorted(maps.Keys(w.busy)) {
		if w.busy[name].end.Before(at) {
			first, at = name, w.busy[name].end
		}
	}
	if w.now = at; first == "" {
		w.carryOut(w.queue.Deal())
		return
	}
	j := w.busy[first]
	delete(w.busy, first)
	if w.carryOut(w.queue.Answer(first, j.piece, j.withdrawn, true)); !j.withdrawn {
		w.settled(j.piece, first, w.now.Sub(j.began))
	}
}

const sampled = 20_000

// samplingTime is how many seconds a fleet takes for the images. change may alter the machines halfway.
func samplingTime(t *testing.T, fleet []machine, change func(map[string]machine)) float64 {
	store, err := Open(t.TempDir())
	must(t, err)
	set := &Images{Store: store, Size: 1, Cohorts: slices.Chunk(slices.Collect(sampler.Range(0, sampled)), 1)}
	must(t, set.Scan(t.Context(), watch.Quiet{}))
	w, kinds, dealt, drawn := newWorld(fleet), map[string]string{}, map[uint64]Dealt{}, 0
	for name := range w.machines {
		kinds[name] = name
	}
	dealer := set.Dealer(func(kind string) Sizes {
		lanes := w.machines[kind].lanes
		return set.Sizes(lanes, 2, max(256, 2*lanes))
	})
	deal := func() {
		for _, part := range dealer.Deal(kinds) {
			dealt[w.add(part.To-part.From, workqueue.Hint{Size: part.To - part.From, For: part.For})] = part
		}
	}
	w.settled = func(id uint64, by string, took time.Duration) {
		if drawn += w.images[id]; change != nil && drawn >= sampled/2 {
			change(w.machines)
		}
		dealer.Drawn(dealt[id], by, took)
		deal()
	}
	for deal(); drawn < sampled; {
		w.advance()
	}
	return w.now.Sub(time.Time{}).Seconds()
}

// trainingTime returns the time of a classifier's rounds, whose replicas are spread evenly over as many pieces as there
// are workers.
func trainingTime(fleet []machine) float64 {
	const rounds, replicas, images = 300, 4, 256
	w, open := newWorld(fleet), 0
	w.settled = func(uint64, string, time.Duration) { open-- }
	for range rounds {
		pieces := min(replicas, len(fleet))
		for k := range pieces {
			w.add(images*((k+1)*replicas/pieces-k*replicas/pieces), workqueue.Hint{})
		}
		for open = pieces; open > 0; {
			w.advance()
		}
	}
	return w.now.Sub(time.Time{}).Seconds()
}

func TestNoWorkerSlowsSamplingOrEvaluationDown(t *testing.T) {
	for what, takes := range map[string]func([]machine) float64{
		"sampling": func(fleet []machine) float64 { return samplingTime(t, fleet, nil) },
		"training": func(fleet []machine) float64 {
			faster := slices.Clone(fleet)
			for i := range faster {
				faster[i].speed *= 100
			}
			return trainingTime(faster)
		},
	} {
		for _, fleet := range fleets {
			before := takes(fleet)
			for _, added := range []machine{processor, gpu, slow} {
				if after := takes(append(slices.Clone(fleet), added)); after > 1.05*before {
					t.Errorf("%s: %v take %.1f s, and with %v %.1f s", what, fleet, before, added, after)
				}
			}
		}
	}
}

func sumOfRates(fleet []machine) (rate float64) {
	for _, m := range fleet {
		rate += m.speed
	}
	return rate
}

func TestSamplingComesNearTheSumOfTheRates(t *testing.T) {
	for _, fleet := range fleets {
		share := sampled / sumOfRates(fleet) / samplingTime(t, fleet, nil)
		if t.Logf("%d workers: %.0f %% of the sum of their rates", len(fleet), 100*share); share < 0.85 {
			t.Errorf("%v", fleet)
		}
	}
}

func TestPartsFollowAWorkerThatSlowsDown(t *testing.T) {
	fleet, throttled := []machine{processor, processor, processor, gpu}, machine{gpu.lanes, gpu.speed / 25}
	took := samplingTime(t, fleet, func(machines map[string]machine) { machines["w01"] = throttled })
	if ideal := sampled / 2 * (1/sumOfRates(fleet) + 1/(3*processor.speed+throttled.speed)); ideal/took < 0.85 {
		t.Errorf("%.0f s, where the rates give %.0f s", took, ideal)
	}
}

func TestPartsRecordTheirKind(t *testing.T) {
	s := inCohorts(t, 2)
	for kind, part := range map[string]Span{"gpu": {0, 10}, "cpu": {5, 12}} { // two leaders have cut it differently
		n := len(s.Indices(part))
		if err := s.PutFrom(t.Context(), kind, part, make([]uint8, n*s.Size), make([]float32, n*s.LabelSize)); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Scan(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	if got := s.Kinds(); !maps.Equal(got, map[string]int{"gpu": 20, "cpu": 4}) {
		t.Errorf("read back: %v", got)
	}
}

// TestFewImagesOccupyAllGPUs, which fit their lanes to a part.
func TestFewImagesOccupyAllGPUs(t *testing.T) {
	store, err := Open(t.TempDir())
	must(t, err)
	set := &Images{Store: store, Size: 1, Cohorts: slices.Chunk(slices.Collect(sampler.Range(0, 2000)), 1)}
	must(t, set.Scan(t.Context(), watch.Quiet{}))
	workers, images := map[string]string{}, map[string]int{}
	for i := range 8 {
		workers[fmt.Sprint(i)] = "gpu"
	}
	for _, part := range set.Dealer(func(string) Sizes { return set.Sizes(256, 2, 5000).Fitting() }).Deal(workers) {
		images[part.For] += part.To - part.From
	}
	if got := slices.Collect(maps.Values(images)); !slices.Equal(got, slices.Repeat([]int{250}, 8)) {
		t.Errorf("eight workers get %v of 2,000 images", got)
	}
}
