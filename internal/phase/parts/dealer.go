package parts

import (
	"maps"
	"math"
	"slices"
	"time"
)

const (
	// partsEach is the number of parts into which a worker's share of the missing images is cut.
	partsEach = 4
	// underWay is how many parts a worker has, so that it does not wait while one is stored.
	underWay = 2
	// decay is the weight of a worker's earlier parts in its rate, after each new one.
	decay = 0.5
)

// A Dealer cuts parts for several workers, each in proportion to the rate at which that one draws.
type Dealer struct {
	cutter *Cutter
	sizes  func(kind string) Sizes
	hands  map[string]*hand
}

// hand is what a Dealer knows of a worker.
type hand struct {
	kind           string
	sizes          Sizes
	parts, cohorts int     // under way
	drawn, seconds float64 // both summed with decay
}

// rate returns the worker's cohorts per second, or 0 before it has drawn a part.
func (h *hand) rate() float64 {
	if h.seconds == 0 {
		return 0
	}
	return h.drawn / h.seconds
}

// Dealt is a part, and the worker that it was cut for.
type Dealt struct {
	Span
	For string
}

// Dealer returns a Dealer of the missing images. sizes gives the part sizes for a device type.
func (s *Images) Dealer(sizes func(kind string) Sizes) *Dealer {
	return &Dealer{cutter: NewCutter(s.Missing(), Sizes{}), sizes: sizes, hands: map[string]*hand{}}
}

// More reports whether a part is left.
func (d *Dealer) More() bool { return d.cutter.More() }

// Deal returns the next parts. workers maps the name of each ready worker to its device type.
func (d *Dealer) Deal(workers map[string]string) (dealt []Dealt) {
	names := slices.Sorted(maps.Keys(workers))
	var fastest *hand
	total, slowest := 0.0, math.Inf(1)
	for _, name := range names {
		h := d.hands[name]
		if h == nil {
			h = new(hand)
			d.hands[name] = h
		}
		if kind := workers[name]; h.sizes.unit == 0 || h.kind != kind {
			h.kind, h.sizes, h.drawn, h.seconds = kind, d.sizes(kind).sharing(d.cutter.left, len(names)), 0, 0
		}
		if fastest == nil || h.rate() > fastest.rate() {
			fastest = h
		}
		if total += h.rate(); h.rate() > 0 {
			slowest = min(slowest, h.rate())
		}
	}
	for _, name := range names {
		if d.hands[name].rate() == 0 && total > 0 {
			total += slowest
		}
	}
	for round := 1; round <= underWay; round++ {
		for _, name := range names {
			h := d.hands[name]
			if !d.More() || h.parts >= round || d.tooSlow(h, fastest) {
				continue
			}
			parts := partsEach * len(names)
			if h.rate() > 0 {
				parts = int(math.Round(partsEach * min(total/h.rate(), math.MaxInt32/partsEach)))
			}
			part := d.cutter.cut(h.sizes, parts)
			h.parts, h.cohorts = h.parts+1, h.cohorts+part.To-part.From
			dealt = append(dealt, Dealt{part, name})
		}
	}
	return dealt
}

// tooSlow reports that the fastest worker would draw all that is left before h has drawn its next part.
func (d *Dealer) tooSlow(h, fastest *hand) bool {
	if h == fastest || h.rate() == 0 {
		return false
	}
	next := min(h.sizes.unit, h.sizes.most, d.cutter.left)
	return float64(h.cohorts+next)/h.rate() > float64(fastest.cohorts+max(d.cutter.left, min(fastest.sizes.unit, fastest.sizes.most)))/fastest.rate()
}

// Drawn records which worker drew a part, and how long that took.
func (d *Dealer) Drawn(part Dealt, by string, took time.Duration) {
	n := part.To - part.From
	h := d.hands[part.For]
	h.parts, h.cohorts = h.parts-1, h.cohorts-n
	if h = d.hands[by]; h != nil {
		h.drawn, h.seconds = decay*h.drawn+float64(n), decay*h.seconds+took.Seconds()
		h.sizes.took(n, underWay*took)
	}
}
