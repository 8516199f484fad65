package dataset

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// An example is an image with all that files and records say of it.
type example struct {
	path, unit string
	n          int  // tells its pixels, class and boxes from all others
	bare       bool // it has no annotation
	stray      bool
	// Of a stray: which of a generator's spoilers applies (0: none), and whether its image is damaged or gone.
	spoil         int
	damaged, gone bool
}

// A generator writes the files of some examples, in a layout that follows from variant alone.
type generator struct {
	spoilers int
	write    func(t *testing.T, all []example, variant int) (map[string][]byte, Source, Grouping)
}

// registeredReaders has a name for each entry of each registry.
func registeredReaders() (names []string) {
	for registry, formats := range map[string][]string{
		"annotations": annotation.Formats(), "table": table.Formats(), "archive": archive.Formats(),
		"image": codec.Formats(), "kind": slices.Collect(maps.Keys(heldOutOf)),
		"units": {"tag", "series", "pattern", "array"}, // tables come with their readers
	} {
		for _, name := range formats {
			names = append(names, registry+"/"+name)
		}
	}
	return slices.Sorted(slices.Values(names))
}

// unitDigests is what a new private run reads: for each unit, the digests of its files.
func unitDigests(t *testing.T, g generator, all []example, variant int, leaveOut bool) ([]string, error) {
	files, s, grouping := g.write(t, all, variant)
	s.Folder, s.Kind, s.Classes, s.LeaveOut = tree(t, files), cmp.Or(s.Kind, KindFolder), ab, leaveOut
	defer os.RemoveAll(s.Folder)
	if grouping.File != "" {
		grouping.File = filepath.Join(s.Folder, grouping.File)
	}
	o, err := s.Open(Train)
	if err != nil {
		return nil, err
	}
	units, err := grouping.Of(o)
	if err == nil {
		err = grouping.CheckNeighbours(o, units)
	}
	if err != nil {
		return nil, err
	}
	read := make([]string, units.Len())
	for unit := range read {
		var digests []string
		for _, i := range units.Images(unit) {
			digests = append(digests, fmt.Sprintf("%.6x", o.Digest(int(i))))
		}
		read[unit] = fmt.Sprint(slices.Sorted(slices.Values(digests)))
	}
	return read, nil
}

// withStray puts two images of one more unit among the examples. Their names may collide with the others'.
func withStray(r *rand.Rand, regulars []example, spoil int) []example {
	all, fate := slices.Clone(regulars), r.IntN(6)
	for i := range 2 {
		other := regulars[r.IntN(len(regulars))].path
		s := example{path: fmt.Sprintf("late/x%d.png", i), unit: "late", n: 20 + i, stray: true, spoil: spoil, damaged: fate == 0, gone: fate == 1}
		if spoil == 0 && i == 0 && !s.gone { // a record without its image belongs to whichever image it names
			s.path = []string{"late/" + path.Base(other), "late/" + other, annotation.Stem(other) + ".jpg", path.Base(other)}[r.IntN(4)]
		}
		at := r.IntN(3) + i*(len(all)-2) // so that others lie between the two
		all = slices.Insert(all, at, s)
	}
	return all
}

// TestOneUnitChangesNoOther: whatever one unit's files and records are, sound, spoilt or absent, a private
// run is refused or reads the same bytes of all other units. It takes real files through every reader.
func TestOneUnitChangesNoOther(t *testing.T) {
	t.Parallel()
	var regulars []example
	for n := range 8 {
		regulars = append(regulars, example{path: fmt.Sprintf("p%d/i%d.png", n/2, n), unit: fmt.Sprint("p", n/2), n: n, bare: n%4 == 3})
	}
	all, variants := generators(t), 6
	if testtier.Full(t) {
		variants = 24
	}
	for _, name := range registeredReaders() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g, ok := all[name]
			if !ok {
				t.Fatal("this reader has no generator: add one to generators")
			}
			r, compared := rand.New(rand.NewPCG(7, uint64(len(name)))), 0
			for variant := range variants {
				leaveOut := variant%5 != 4
				before, err := unitDigests(t, g, regulars, variant, leaveOut)
				if err != nil || len(before) < 4 {
					t.Fatalf("variant %d: %d units are read without the stray: %v", variant, len(before), err)
				}
				for spoil := -5; spoil <= g.spoilers; spoil++ {
					examples := withStray(r, regulars, max(spoil, 0))
					after, err := unitDigests(t, g, examples, variant, leaveOut)
					if err != nil {
						continue
					}
					compared++
					if slices.ContainsFunc(before, func(unit string) bool { return !slices.Contains(after, unit) }) || len(after) > len(before)+2 {
						t.Fatalf("variant %d, %+v:\n%v\nbecomes %v", variant, examples, before, after)
					}
				}
			}
			if compared < variants {
				t.Errorf("only %d neighbours were both read: the generator tests too little", compared)
			}
		})
	}
}
