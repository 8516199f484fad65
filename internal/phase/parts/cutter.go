package parts

import "time"

// partTime is how long a part should take, any wait in a queue included.
const partTime = 30 * time.Second

// Sizes say how large the parts for one device are, in cohorts.
type Sizes struct {
	unit   int // what fills the lanes of all streams
	most   int
	inTime int  // what fits into partTime
	fits   bool // see Fitting
}

// Sizes returns the part sizes for a device with the given lanes and streams. No part has more than mostImages images,
// unless a single cohort does.
func (s *Images) Sizes(lanes, streams, mostImages int) Sizes {
	group := max(1, lanes/s.CohortSize())
	z := Sizes{unit: streams * group, most: max(1, mostImages/s.CohortSize())}
	if z.most > group {
		z.most -= z.most % group // a half-empty group of lanes takes as long as a full one
	}
	return z
}

// Fitting returns the sizes for a device that fits its lanes to a part, so that a smaller part takes less time.
func (z Sizes) Fitting() Sizes {
	z.fits = true
	return z
}

// sharing shrinks the unit so that the cohorts divide evenly among the workers. It changes nothing unless the device
// fits its lanes to a part.
func (z Sizes) sharing(cohorts, workers int) Sizes {
	if z.fits && cohorts > 0 {
		round := min(z.unit, z.most) * workers
		units := (cohorts + round - 1) / round * workers
		z.unit = (cohorts + units - 1) / units
		z.most -= z.most % z.unit
	}
	return z
}

// took records how long a part took. inTime at most doubles, since the images so far may have been cheap ones.
func (z *Sizes) took(cohorts int, d time.Duration) {
	z.inTime = int(time.Duration(cohorts) * partTime / max(d, partTime/2))
}

// A Cutter cuts the missing cohorts of a set into parts that take at most about partTime.
type Cutter struct {
	gaps  []Span
	left  int // cohorts
	sizes Sizes
}

// NewCutter returns a Cutter of the gaps for one device.
func NewCutter(gaps []Span, sizes Sizes) *Cutter { return &Cutter{gaps, countCohorts(gaps), sizes} }

// Lanes is how many lanes the cohorts of some spans take, which are drawn whole.
func (s *Images) Lanes(spans []Span) int { return countCohorts(spans) * s.CohortSize() }

func countCohorts(spans []Span) (n int) {
	for _, s := range spans {
		n += s.To - s.From
	}
	return n
}

// More reports whether a part is left.
func (c *Cutter) More() bool { return len(c.gaps) > 0 }

// Next returns the parts to draw at once: several, where one gap would not fill the device.
func (c *Cutter) Next() (batch []Span) {
	for rest := max(0, c.left-c.size(c.sizes, 1)); c.left > rest; {
		batch = append(batch, c.take(c.left-rest))
	}
	return batch
}

// cut returns the next part, which is about 1/parts of what is left. Parts thus shrink toward the end, and the workers
// finish together (guided self-scheduling).
func (c *Cutter) cut(z Sizes, parts int) Span { return c.take(c.size(z, parts)) }

func (c *Cutter) size(z Sizes, parts int) int {
	units := max(1, min(c.left/parts+z.unit-1, z.inTime)/z.unit)
	return min(units*z.unit, z.most)
}

func (c *Cutter) take(cohorts int) Span {
	gap := &c.gaps[0]
	next := Span{gap.From, min(gap.To, gap.From+cohorts)}
	c.left -= next.To - next.From
	if gap.From = next.To; gap.From == gap.To {
		c.gaps = c.gaps[1:]
	}
	return next
}

// Took records how long a batch from Next took.
func (c *Cutter) Took(batch []Span, d time.Duration) { c.sizes.took(countCohorts(batch), d) }
