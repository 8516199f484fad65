package dataset

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/survey"
)

// byArray makes a unit of the images that have the same value in an array. Its errors hold no value
// and no count.
func byArray(r roster, name string) (*Units, error) {
	if r.arrays == nil || r.arrays.Kind != KindNPZ {
		return nil, errors.New("data.unit_array is for kind npz")
	}
	c := newCollector(r.n)
	err := r.arrays.withArrays(cmp.Or(r.split, Train), func(in arrayFolder, pair arrayPair) error {
		name = strings.TrimSuffix(name, ".npy")
		if part := readName(pair.images).part; r.split == Test && part != "" {
			files := in.named("*.npy")
			i := slices.IndexFunc(files, func(file string) bool {
				return readName(strings.TrimSuffix(file, ".npy")) == arrayName{part: part, rest: readName(name).rest}
			})
			if i < 0 {
				return fmt.Errorf("%s has no array like %s for its %s images (data.unit_array)", in.Where, name, part)
			}
			name = strings.TrimSuffix(files[i], ".npy")
		}
		if !in.exists(name + ".npy") {
			return fmt.Errorf("%s has no array %s (data.unit_array)", in.Where, name)
		}
		return in.array(name, func(a *npy, _ int64) error { return a.collectUnits(c) })
	})
	if err != nil {
		return nil, err
	}
	u := c.units()
	c.findAlike(u, func(a, b int) string { return fmt.Sprintf("those of images %d and %d", a, b) })
	return u, nil
}

// withArrays calls use with the archive or folder that holds a split's arrays.
func (s Source) withArrays(split Split, use func(arrayFolder, arrayPair) error) error {
	dir, err := openArrayFolder(s.Folder)
	if err != nil {
		return err
	}
	defer dir.Close()
	in, pair, err := findArrays(dir, s.Images, s.Labels, split)
	if err != nil {
		return err
	}
	return use(in, pair)
}

func (a *npy) collectUnits(c *collector) error {
	invalid := errors.New("must hold one whole number or name for each image, without empty values or NaN; save long numbers as integers or text, not as floats")
	if a.Shape[0] != len(c.labels) || a.Count() != len(c.labels) {
		return invalid
	}
	err := a.Each(func(values []byte) error {
		for ; len(values) > 0; values = values[a.Size():] {
			name := a.unitName(values)
			if badUnitName(name) != "" {
				return invalid
			}
			c.add(c.given, c.given, name)
		}
		return nil
	})
	if err != nil && err != invalid {
		return errors.New("is damaged") // the cause would tell the number of images
	}
	return err
}

// unitName is the first value of b as a name, or "" if it cannot identify anybody.
func (a *npy) unitName(b []byte) string {
	if a.Kind == 'U' || a.Kind == 'S' {
		text, _ := a.Text(b) // which is empty after an error
		return unitName(text)
	}
	v, exact := a.Number(b), float64(1<<53) // the bound below which all integers can be told apart
	if a.Kind == 'f' && a.Width == 4 {
		exact = 1 << 24
	} else if a.Kind == 'f' && a.Width == 2 {
		exact = 1 << 11
	}
	switch {
	case v == math.Trunc(v) && math.Abs(v) < exact:
		return strconv.FormatInt(int64(v), 10)
	case a.Kind == 'f':
		return ""
	}
	return fmt.Sprintf("%#x", b[:a.Width])
}

// unusedUnitArrays finds arrays that seem to say whose each image is. With the units of persons, it finds only those
// that contradict these.
func (s Source) unusedUnitArrays(split Split, persons *Units) problem.List {
	if s.Kind != KindNPZ {
		return nil
	}
	var found problem.List
	_ = s.withArrays(split, func(in arrayFolder, pair arrayPair) error { // reading the images reports errors
		own := []string{"", "train"}
		if split == Test {
			own = []string{readName(pair.images).part}
		}
		for _, file := range in.named("*.npy") {
			name := strings.TrimSuffix(file, ".npy")
			if n := readName(name); name != pair.images && name != pair.labels && slices.Contains(own, n.part) && unitArray.MatchString(n.rest) {
				if persons != nil && !contradictsPersons(in, name, persons) {
					continue
				}
				found = append(found, problem.Problem{
					Cause:    "an array seems to say whose each image is, " + survey.LessThanEpsilon,
					Evidence: fmt.Sprintf("the array %q is not used", name),
					Remedy:   "make it the unit with data.unit_array" + survey.CountUnits,
					Settings: []problem.Setting{{Key: "data.unit_array", Value: name}},
					Minor:    !repeatsValues(in, name),
				})
			}
		}
		return nil
	})
	return found
}

// repeatsValues reports whether an array has a value for each image, and some are equal or missing.
func repeatsValues(in arrayFolder, name string) (repeats bool) {
	_ = in.array(name, func(a *npy, _ int64) error { // one that cannot be read is no unit
		if len(a.Shape) > 0 && a.Count() == a.Shape[0] && a.Count() <= maxUnitArray {
			c := newCollector(a.Shape[0])
			repeats = a.collectUnits(c) != nil || len(c.names) < c.given
		}
		return nil
	})
	return repeats
}

// maxUnitArray bounds the memory that a damaged header can claim.
const maxUnitArray = 1 << 26

var unitArray = regexp.MustCompile(`\b(unit|group|patient|pat|person|subject|participant|donor|customer|client|user|writer|case|study|series|volume|slide|lesion|mrn|pid|id)s?(ids?|no|nr)?\b`)
