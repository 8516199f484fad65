package parts

import "time"

// partTime is how long a part should take, any wait in a queue included.
const partTime = 30 * time.Second

// Sizes are those of a device's parts, in cohorts.
type Sizes struct {
	unit   int // what keeps all threads busy
	most   int
	inTime int // what fits into partTime
}

// Sizes are for a device of so many lanes and threads. No part has more than mostImages, unless one cohort does.
func (s *Images) Sizes(lanes, threads, mostImages int) Sizes {
	z := Sizes{unit: threads, most: max(1, mostImages/s.CohortSize())}
	if s.CohortSize() == 1 {
		if z.unit *= lanes; z.most > lanes {
			z.most -= z.most % lanes // a group of lanes that is not full takes as long
		}
	}
	return z
}

// took takes in a part's time. Sizes double at most, since the images so far may have been cheap ones.
func (z *Sizes) took(part Span, d time.Duration) {
	z.inTime = int(time.Duration(part.To-part.From) * partTime / max(d, partTime/2))
}

// A Cutter cuts the missing cohorts of a set into parts that take at most about partTime.
type Cutter struct {
	gaps  []Span
	left  int // cohorts
	sizes Sizes
}

// Cutter is for one device: see Sizes.
func (s *Images) Cutter(lanes, threads, mostImages int) *Cutter {
	return s.cutter(s.Sizes(lanes, threads, mostImages))
}

func (s *Images) cutter(sizes Sizes) *Cutter {
	c := &Cutter{gaps: s.Missing(), sizes: sizes}
	for _, gap := range c.gaps {
		c.left += gap.To - gap.From
	}
	return c
}

// More reports whether a part is left.
func (c *Cutter) More() bool { return len(c.gaps) > 0 }

// Next returns the next part, small enough for the rest to have about so many. Parts so shrink toward
// the end, and workers finish together (guided self-scheduling).
func (c *Cutter) Next(parts int) Span { return c.cut(c.sizes, parts) }

func (c *Cutter) cut(z Sizes, parts int) Span {
	units := max(1, min(c.left/parts+z.unit-1, z.inTime)/z.unit)
	gap := &c.gaps[0]
	next := Span{gap.From, min(gap.To, gap.From+min(units*z.unit, z.most))}
	c.left -= next.To - next.From
	if gap.From = next.To; gap.From == gap.To {
		c.gaps = c.gaps[1:]
	}
	return next
}

// Took takes in a part's time.
func (c *Cutter) Took(part Span, d time.Duration) { c.sizes.took(part, d) }
