package parts

import "time"

// partTime is how long a part should take, any wait in a queue included.
const partTime = 30 * time.Second

// A Cutter cuts the missing cohorts of a set into parts that take at most about partTime.
type Cutter struct {
	gaps []Span
	// In cohorts: what is still to be cut, what keeps all threads busy, the largest part, and what fits into partTime.
	left, unit, most, inTime int
}

// Cutter is for a device of so many lanes and threads. No part has more than mostImages, unless one cohort does.
func (s *Images) Cutter(lanes, threads, mostImages int) *Cutter {
	c := &Cutter{gaps: s.Missing(), unit: threads, most: max(1, mostImages/s.CohortSize())}
	for _, gap := range c.gaps {
		c.left += gap.To - gap.From
	}
	if s.CohortSize() == 1 {
		if c.unit *= lanes; c.most > lanes {
			c.most -= c.most % lanes // a group of lanes that is not full takes as long
		}
	}
	return c
}

// More reports whether a part is left.
func (c *Cutter) More() bool { return len(c.gaps) > 0 }

// Next returns the next part, small enough for the rest to have about so many. Parts so shrink toward
// the end, and workers finish together (guided self-scheduling).
func (c *Cutter) Next(parts int) Span {
	units := max(1, min(c.left/parts+c.unit-1, c.inTime)/c.unit)
	gap := &c.gaps[0]
	next := Span{gap.From, min(gap.To, gap.From+min(units*c.unit, c.most))}
	c.left -= next.To - next.From
	if gap.From = next.To; gap.From == gap.To {
		c.gaps = c.gaps[1:]
	}
	return next
}

// Took takes in a part's time. Sizes double at most, since the images so far may have been cheap ones.
func (c *Cutter) Took(part Span, d time.Duration) {
	c.inTime = int(time.Duration(part.To-part.From) * partTime / max(d, partTime/2))
}
