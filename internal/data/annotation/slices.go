package annotation

import (
	"cmp"
	"maps"
	"slices"

	"github.com/dploda/dploda/internal/data/codec"
)

// Evenly spaced slices miss most small regions. So a volume's own annotation may choose its slices.

// areas has, for each kind of region in one volume, the area that it covers in each slice. Before the kinds are known,
// each shade counts as one.
type areas struct {
	depth  int
	byKind map[shade][]int
}

func newAreas(depth int) areas { return areas{depth, map[shade][]int{}} }

func (a areas) add(kind shade, slice, area int) {
	if kind == 0 {
		return
	}
	if a.byKind[kind] == nil {
		a.byKind[kind] = make([]int, a.depth)
	}
	a.byKind[kind][slice] += area
}

// addMask counts the pixels of one slice of a mask.
func (r *Reader) addMask(a areas, slice int, p codec.Image, lossy bool) {
	const maxShades = 256 // more are those of a scan, which is refused later
	for s, n := range runsOf(p) {
		if r.spec.Kinds != nil && r.kinds.names != nil {
			s = shade(r.kinds.ofShade(s, lossy))
		}
		if len(a.byKind) < maxShades {
			a.add(s, slice, n)
		}
	}
}

// chooseSlices returns the slices that show the regions in a volume's masks. It returns nil for single images, and for
// masks that cannot be read, which reading them again reports.
func (r *Reader) chooseSlices(files []string) []int {
	// So many evenly spaced slices are looked at. Source: a limit on time and memory.
	const searched = 256
	all := codec.Slices{Count: searched, Plane: r.slices.Plane}
	var found areas
	for _, file := range files {
		seen := 0
		err := r.withInput(file, func(in codec.Input) error {
			_, err := codec.UseSlices(in, all, func(p codec.Image) (any, error) {
				depth := int(p.Grid().Depth)
				if found.byKind == nil {
					found = newAreas(depth)
				}
				if depth == found.depth && depth > 1 {
					r.addMask(found, all.Of(depth)[seen], p, false)
				}
				seen++
				return nil, nil
			})
			return err
		})
		if err != nil {
			return nil
		}
	}
	if found.depth <= 1 {
		return nil
	}
	return found.choose(r.slices)
}

// ChooseFiles returns the indices of those of a series' files, one for each slice, that show its regions.
func (r *Reader) ChooseFiles(files []string) []int {
	found := newAreas(len(files))
	for slice, file := range files {
		m, _ := r.Read(file) // an error is reported if the file is chosen
		for _, k := range m.masks {
			r.addMask(found, slice, k.slices[0], k.lossy)
		}
		for _, s := range m.shapes {
			found.add(shade(r.kinds.names[s.value]), slice, 1)
		}
	}
	return found.choose(r.slices)
}

// choose divides the declared number of slices among the kinds, the smallest first, and spreads each kind's over its
// extent. Evenly spaced slices make up for those that the regions cannot fill.
func (a areas) choose(declared codec.Slices) []int {
	kinds := slices.SortedFunc(maps.Keys(a.byKind), func(x, y shade) int {
		return cmp.Or(cmp.Compare(total(a.byKind[x]), total(a.byKind[y])), cmp.Compare(x, y))
	})
	chosen := map[int]bool{}
	for i, kind := range kinds {
		left, waiting := declared.Count-len(chosen), len(kinds)-i
		for _, slice := range spread(a.byKind[kind], chosen, (left+waiting-1)/waiting) {
			chosen[slice] = true
		}
	}
	others := make([]int, a.depth)
	whole := codec.Slices{Count: a.depth, Middle: declared.Middle}
	for _, slice := range whole.Of(a.depth) {
		others[slice] = 1
	}
	for _, slice := range spread(others, chosen, declared.Count-len(chosen)) {
		chosen[slice] = true
	}
	return slices.Sorted(maps.Keys(chosen))
}

// spread returns up to n evenly spaced slices, of those that have an area and are not taken.
func spread(areas []int, taken map[int]bool, n int) []int {
	var free []int
	for slice, area := range areas {
		if area > 0 && !taken[slice] {
			free = append(free, slice)
		}
	}
	var some []int
	for _, i := range (codec.Slices{Count: n}).Of(len(free)) {
		some = append(some, free[i])
	}
	return some
}

func total(areas []int) int {
	sum := 0
	for _, area := range areas {
		sum += area
	}
	return sum
}
