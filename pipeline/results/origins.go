package results

import (
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/format/terminal"
)

// Origins counts the images of a set by where they come from.
type Origins struct{ Drawn, Distilled, Public int }

// CountOrigins is that of n images, of which some are distilled and those of public, or nil, are public.
func CountOrigins(n, distilled int, public *PublicImages) Origins {
	o := Origins{Distilled: distilled}
	if public != nil {
		o.Public = public.Images
	}
	o.Drawn = n - o.Distilled - o.Public
	return o
}

// Origins are those of the run's images.
func (r *Report) Origins() Origins {
	if r.Distilled == nil {
		return CountOrigins(r.SyntheticImages, 0, r.PublicImages)
	}
	return CountOrigins(r.SyntheticImages, r.Distilled.Images, r.PublicImages)
}

// Origins are those of the images that were asked for.
func (s *Sampled) Origins() Origins {
	return CountOrigins(s.Sample.Images, s.Distilled, s.PublicImages)
}

// Kind is the adjective for the set, in a title.
func (o Origins) Kind() string {
	switch {
	case o.Public == 0:
		return "synthetic"
	case o.Drawn+o.Distilled == 0:
		return "public"
	}
	return "synthetic and public"
}

// String counts the set: "704 drawn, 15 distilled and 105 public images".
func (o Origins) String() string {
	var parts []string
	for i, n := range []int{o.Drawn, o.Distilled, o.Public} {
		if n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", []string{OriginDrawn, OriginDistilled, OriginPublic}[i]))
		}
	}
	if o.Distilled+o.Public == 0 {
		return terminal.Count(o.Drawn, "synthetic image")
	}
	if last := len(parts) - 1; last > 0 {
		return strings.Join(parts[:last], ", ") + " and " + parts[last] + " images"
	}
	return parts[0] + " images"
}
