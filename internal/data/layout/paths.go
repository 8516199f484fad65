package layout

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/datadir"
)

// PathPattern is Layout.Paths.
type PathPattern struct {
	path *regexp.Regexp
	only string // the class of all images, without CLASS in the pattern
}

var patternParts = regexp.MustCompile(`\*\*/|\*\*|\*|CLASS|[^*C]+|C`)

// ParsePaths makes a pattern for declared classes or, with nil names, for any.
func ParsePaths(pattern string, names []string) (*PathPattern, error) {
	p := &PathPattern{only: onlyClass}
	// Within a file's name a class ends before the first number, in that of a folder with it.
	class := `[^/]+`
	if strings.Contains(pattern[strings.LastIndex(pattern, "/")+1:], "CLASS") {
		class = `[^/0-9]+`
	}
	if len(names) > 0 {
		p.only = names[0]
		var escaped []string
		for _, name := range names {
			escaped = append(escaped, regexp.QuoteMeta(norm.NFC.String(name)))
		}
		// The first that fits is taken: of cat and cat_big the longer one.
		slices.SortStableFunc(escaped, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
		class = strings.Join(escaped, "|")
	}
	var b strings.Builder
	for _, part := range patternParts.FindAllString(pattern, -1) {
		switch part {
		case "**/":
			b.WriteString(`(?:.+/)?`)
		case "**":
			b.WriteString(`.+`)
		case "*":
			b.WriteString(`[^/]*`)
		case "CLASS":
			fmt.Fprintf(&b, `(%s)`, class)
		default:
			b.WriteString(regexp.QuoteMeta(norm.NFC.String(part)))
		}
	}
	var err error
	p.path, err = regexp.Compile(`^(?s:` + b.String() + `)$`)
	return p, err
}

// Match is the class in a path. Without CLASS in the pattern all images are of the only one.
func (p *PathPattern) Match(at string) (class string, ok bool) {
	found := p.path.FindStringSubmatch(norm.NFC.String(at))
	if len(found) > 1 {
		return found[1], true
	}
	return p.only, found != nil
}

// listPaths lists the files whose paths are like a pattern, by the bytes of their paths.
// Images with another path are none that can be used.
func listPaths(t datadir.Dir, pattern string, names []string, keep func(folder string) bool) (*Listing, error) {
	p, err := ParsePaths(pattern, names)
	if err != nil {
		return nil, err
	}
	if !strings.Contains(pattern, "CLASS") && len(names) > 1 {
		return nil, fmt.Errorf("data.paths %s names no CLASS, so data.class_names must hold one name for all images, not %d", pattern, len(names))
	}
	files, err := t.Images()
	if err != nil {
		return nil, err
	}
	files = slices.DeleteFunc(files, func(f datadir.File) bool { return !keep(path.Dir(f.Path)) })
	l := &Listing{Dir: t, Images: files}
	texts := make([]string, len(files))
	for i := range files {
		f := &files[i]
		var ok bool
		if texts[i], ok = p.Match(f.Path); !ok && f.Unusable == "" {
			f.Unusable = "has a path unlike data.paths with a class of data.class_names; name such files in data.ignore, or move them away"
		}
	}
	l.label(texts, names, "")
	return l, nil
}
