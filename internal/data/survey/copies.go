package survey

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

// Copies counts the files whose names mark them as copies of an image in another unit, such as a_flip.png of a.png. It
// names one such pair.
func Copies(images []string, units []int) (n int, example string) {
	const mostVersions = 100 // more are unrelated files with a common name, as img_UUID.png
	versions := map[string][]int{}
	stem := func(i int) string { return layout.Stem(path.Base(images[i])) }
	marked := func(i int) bool { return copyMark.MatchString(stem(i)) }
	var originals []string
	for i, at := range images {
		originals = append(originals, path.Join(path.Dir(at), copyMark.ReplaceAllString(stem(i), "")))
		versions[originals[i]] = append(versions[originals[i]], i)
	}
	for i, name := range originals {
		all := versions[name]
		first := all[0]
		if units[i] == units[first] || len(all) > mostVersions || !marked(i) && !marked(first) {
			continue
		}
		// black_rot_3 is the third image of the class black, not a copy: no file is named black, and the name has no
		// number of an original.
		isWord := !strings.ContainsFunc(path.Base(name), unicode.IsDigit) && !hashMark.MatchString(stem(i))
		if isWord && !slices.ContainsFunc(all, func(version int) bool { return !marked(version) }) {
			continue
		}
		n++
		example = cmp.Or(example, images[first]+" and "+images[i])
	}
	return n, example
}

// AugmentedCopies describes what Copies has found.
func AugmentedCopies(n int, example string) problem.Problem {
	return problem.Problem{
		Cause:    "files are called like an augmented copy of another, and ε holds for each copy on its own",
		Evidence: fmt.Sprintf("%s, such as %s", terminal.Count(n, "image"), example),
		Remedy:   "remove the copies, or make them one unit with data.units",
		Settings: problem.Keys("data.units"),
	}
}

var (
	// hashMark is what Roboflow and Augmentor add to a name.
	hashMark = regexp.MustCompile(`(?i)\.rf\.[0-9a-f]{32}$|_[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
	// copyMark matches hashMark, and what file managers and augmentation scripts add to a name.
	copyMark = regexp.MustCompile(hashMark.String() + `|^(aug|augmented|copy of)[-_ ](\d+_)?|([-_ .]+(aug|augmented|copy|kopie|[hv]?flip(ped)?(_?(lr|ud|[hv]))?|mirror(ed)?|rot|rotated?|blur(red)?|noisy?|zoom(ed)?|bright(ness)?)[-_ (]*\d*\)?)+$`)
)
