package classify

import (
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/data/layout"
)

// keys finds the studies that a table's rows name: as classify names them, or by any of their files as a run's table would.
type keys struct {
	studies map[string][]int // by their names and files; none for a file that was passed over
	matcher *layout.Matcher
}

func newKeys(set *imageSet) *keys {
	k := &keys{studies: map[string][]int{}}
	var all []string
	for i, s := range set.studies {
		for _, key := range slices.Compact(append([]string{s.name}, s.files...)) {
			if k.studies[key] == nil {
				all = append(all, key)
			}
			k.studies[key] = append(k.studies[key], i)
		}
	}
	unread := set.Unread()
	for _, file := range unread {
		k.studies[file] = nil
	}
	// Other remarks say why these get no label.
	for _, empty := range set.Empty {
		k.studies[empty.Name] = nil
	}
	for _, accession := range set.SharedAccessions {
		k.studies[accession] = nil
	}
	k.matcher = layout.NewMatcher(all, unread)
	return k
}

// match returns the studies that each cell names, and the cells that name nothing in the folder.
func (k *keys) match(cells []string) ([][]int, []string, error) {
	studies := make([][]int, len(cells))
	var conflict error
	all := k.matcher.Images()
	k.matcher.Match(cells, layout.ByNumber, func(row int, found []int, stray bool) {
		if _, exact := k.studies[cells[row]]; exact || stray {
			return
		}
		first := all[found[0]]
		studies[row] = k.studies[first]
		for _, key := range found[1:] {
			if conflict == nil && !slices.Equal(k.studies[all[key]], k.studies[first]) {
				conflict = fmt.Errorf("%q fits both %s and %s: name the images by their paths in the folder", cells[row], first, all[key])
			}
		}
	})
	var strays []string
	for row, cell := range cells {
		if named, exact := k.studies[cell]; exact {
			studies[row] = named
		} else if studies[row] == nil {
			strays = append(strays, cell)
		}
	}
	return studies, strays, conflict
}
