package layout

import (
	"iter"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/table"
)

// The values of data.table.match. Without one, ByName holds for the rows whose last folder has no image.
const (
	Exact  = "exact" // a row is an image's path within the data folder
	ByPath = "path"  // a row with other folders than an image's does not name it
	ByName = "name"  // it does
	// ByNumber is ByName, and leading zeros do not count in a name of digits.
	ByNumber = "number"
)

// Matcher finds the images that the rows of a table name. Programs write a path with folders above
// it or without any, with the separators of Windows, in other capitals, without its ending, or as a
// URL; and images that were converted have another ending by now.
//
// Each image takes the rows that fit it best, so that its rows depend on no other file.
type Matcher struct {
	images  []string
	exact   map[string]int32 // the images by their paths; omitted files are None
	tails   map[string]int32 // ids of the ends of paths, in lower case and without endings
	ofTail  []int32          // the image with a tail, or Ambiguous
	folders map[string]bool  // by folderKey
	heldOut map[string]bool  // cache of throughHeldOut
	omitted []string
	numbers bool // it matches ByNumber
}

// What is not the index of an image.
const (
	None      = -1
	Ambiguous = -2
)

// key is a way in which a row fits images: id is an image for the exact kinds, else a tail.
type key struct{ kind, id int32 }

// The kinds of keys. A row is the path or tail as a whole, or ends with it.
const (
	exactWhole = iota
	exactEnd
	tailWhole
	tailEnd
	nameOnly
	blockedName // nameOnly, but that the row's folder has images
	kinds
)

// NewMatcher indexes the paths of images, and of files that were left out.
func NewMatcher(images, omitted []string) *Matcher { return newMatcher(images, omitted, false) }

// ByNumber is the matcher for which leading zeros do not count.
func (m *Matcher) ByNumber() *Matcher {
	if m.numbers {
		return m
	}
	return newMatcher(m.images, m.omitted, true)
}

// HasZeros reports whether ByNumber could make a difference.
func (m *Matcher) HasZeros() bool {
	return slices.ContainsFunc(m.images, func(at string) bool { return unpadded(loose(at)) != loose(at) })
}

func newMatcher(images, omitted []string, numbers bool) *Matcher {
	m := &Matcher{images: images, omitted: omitted, numbers: numbers, exact: make(map[string]int32, len(images)), tails: map[string]int32{}, folders: map[string]bool{}, heldOut: map[string]bool{}}
	for _, at := range omitted {
		m.exact[norm.NFC.String(at)], m.folders[folderKey(at)] = None, true
	}
	for i, at := range images {
		if _, twice := m.exact[norm.NFC.String(at)]; !twice { // in two encodings, which share their rows
			m.exact[norm.NFC.String(at)] = int32(i)
		}
		m.folders[folderKey(at)] = true
		for tail := range tailsOf(m.loose(at)) {
			if id, ok := m.tails[tail]; ok {
				m.ofTail[id] = Ambiguous
			} else {
				m.tails[tail], m.ofTail = int32(len(m.ofTail)), append(m.ofTail, int32(i))
			}
		}
	}
	return m
}

// Images are the paths that were indexed.
func (m *Matcher) Images() []string { return m.images }

func loose(at string) string { return Stem(folded(at)) }

func (m *Matcher) loose(at string) string {
	if m.numbers {
		return unpadded(loose(at))
	}
	return loose(at)
}

func unpadded(at string) string {
	folder, name := path.Split(at)
	return folder + table.WithoutZeros(table.ClassName(name))
}

func folded(text string) string { return strings.ToLower(norm.NFC.String(text)) }

// folderKey is the name of the folder that a file lies in.
func folderKey(at string) string { return folded(path.Base(path.Dir(at))) }

// tailsOf yields a path, and then what follows each of its slashes.
func tailsOf(at string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for more := true; more && yield(at); {
			_, at, more = strings.Cut(at, "/")
		}
	}
}

// imageKeys appends the keys that fit an image, the best first.
func (m *Matcher) imageKeys(keys []key, image int) []key {
	if id := m.exact[norm.NFC.String(m.images[image])]; id >= 0 {
		keys = append(keys, key{exactWhole, id}, key{exactEnd, id})
	}
	var id int32
	for tail := range tailsOf(m.loose(m.images[image])) {
		id = m.tails[tail]
		keys = append(keys, key{tailWhole, id}, key{tailEnd, id})
	}
	return append(keys, key{nameOnly, id})
}

// rowKeys appends the keys that a cell fits, the best first.
func (m *Matcher) rowKeys(keys []key, cell, rule string) []key {
	cell = norm.NFC.String(cell)
	if id, ok := m.exact[cell]; ok {
		keys = append(keys, key{exactWhole, id})
	}
	if rule == Exact {
		return keys
	}
	for _, text := range spellings(cell) {
		keys = m.endKeys(keys, m.exact, text, exactWhole)
		text = m.loose(text)
		keys = m.endKeys(keys, m.tails, text, tailWhole)
		folder, name := path.Split(text)
		if id, ok := m.tails[name]; ok && folder != "" && rule != ByPath && !m.throughHeldOut(folder) {
			k := key{nameOnly, id}
			if rule == "" && m.folders[path.Base(folder)] {
				k.kind = blockedName
			}
			keys = append(keys, k)
		}
	}
	return keys
}

// endKeys appends the keys of a text and of its ends that have a folder, unless they lie in a
// held-out one.
func (m *Matcher) endKeys(keys []key, ids map[string]int32, text string, whole int32) []key {
	for end := range tailsOf(text) {
		switch id, ok := ids[end]; {
		case !ok:
		case end == text:
			keys = append(keys, key{whole, id})
		case strings.Contains(end, "/") && !m.throughHeldOut(text[:len(text)-len(end)]):
			keys = append(keys, key{whole + 1, id})
		}
	}
	return keys
}

// spellings are a cell as a clean path and, if it may be a URL, as the path in that.
func spellings(cell string) []string {
	clean := func(text string) string { return path.Clean("/" + strings.ReplaceAll(text, `\`, "/"))[1:] }
	cell = strings.TrimSpace(cell)
	all := []string{clean(cell)}
	if !strings.ContainsAny(cell, "%?") && !strings.Contains(cell, "/upload/") {
		return all
	}
	text, query, _ := strings.Cut(cell, "?")
	if local, ok := strings.CutPrefix(query, "d="); ok { // Label Studio's local files
		text = local
	}
	if plain, err := url.PathUnescape(uploaded.ReplaceAllString(text, "")); err == nil {
		all = append(all, clean(norm.NFC.String(plain)))
	}
	return all
}

// uploaded is what Label Studio puts before the name of an uploaded file.
var uploaded = regexp.MustCompile(`^.*/upload/\d+/[0-9a-f]{8}-`)

// Find is the image that a cell fits best, None or Ambiguous. It depends on all images, so it
// serves to recognise columns and to refuse.
func (m *Matcher) Find(cell string) int { return m.best(m.rowKeys(nil, cell, "")) }

func (m *Matcher) best(keys []key) int {
	for _, k := range keys {
		switch k.kind {
		case exactWhole, exactEnd:
			return int(k.id)
		case tailWhole, tailEnd, nameOnly:
			return int(m.ofTail[k.id])
		}
	}
	return None
}

// Match calls take for each row with the images that fit no other row better. Then it does for
// each stray row, which no image took, with the one that it fits best. It returns the folders
// whose images have kept a row from an image of the same name.
func (m *Matcher) Match(cells []string, rule string, take func(row int, images []int, stray bool)) (blockers []string) {
	if rule == ByNumber {
		m = m.ByNumber()
	}
	const unnamed, untaken = 0, 1 // else an image + 2
	stride := int32(max(len(m.images), len(m.ofTail)))
	takers, more := make([]int32, kinds*int(stride)), map[key][]int{}
	at := func(k key) *int32 { return &takers[int(k.kind)*int(stride)+int(k.id)] }
	var keys []key
	for _, cell := range cells {
		keys = m.rowKeys(keys[:0], cell, rule)
		for _, k := range keys {
			if k.id >= 0 {
				*at(k) = untaken
			}
		}
	}
	for i := range m.images {
		keys = m.imageKeys(keys[:0], i)
		best := slices.IndexFunc(keys, func(k key) bool { return *at(k) != unnamed })
		if name := keys[len(keys)-1]; best < 0 || keys[best] == name {
			*at(key{blockedName, name.id}) = int32(i) + 2
		}
		switch {
		case best < 0:
		case *at(keys[best]) == untaken:
			*at(keys[best]) = int32(i) + 2
		default:
			more[keys[best]] = append(more[keys[best]], i)
		}
	}
	blocking := map[string]bool{}
	var images []int
	var strays [][2]int
	for row, cell := range cells {
		keys, images = m.rowKeys(keys[:0], cell, rule), images[:0]
		for _, k := range keys {
			switch {
			case k.id < 0 || *at(k) == untaken:
			case k.kind == blockedName:
				for _, text := range spellings(cell) {
					if folder := folderKey(text); m.folders[folder] {
						blocking[folder] = true
					}
				}
			case !slices.Contains(images, int(*at(k))-2):
				images = append(append(images, int(*at(k))-2), more[k]...)
			}
		}
		if len(images) > 0 {
			take(row, images, false)
		} else if image := m.best(keys); image >= 0 {
			strays = append(strays, [2]int{row, image})
		}
	}
	for _, s := range strays {
		take(s[0], s[1:], true)
	}
	return slices.Sorted(maps.Keys(blocking))
}

// Stem is a path without the file's ending: a letter and one to four letters or digits, or .nii.gz.
func Stem(at string) string {
	ending := path.Ext(at)
	if len(ending) < 3 || len(ending) > 6 || ending[1] <= '9' || strings.ContainsFunc(ending[1:], func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r)
	}) {
		return at
	}
	return strings.TrimSuffix(strings.TrimSuffix(at[:len(at)-len(ending)], ".nii"), ".img")
}

// throughHeldOut says whether folders lead to a held-out part. One called dev is rather a
// home folder or a system's.
func (m *Matcher) throughHeldOut(folders string) bool {
	known, ok := m.heldOut[folders]
	if !ok {
		known = slices.ContainsFunc(strings.Split(folders, "/"), func(name string) bool { return name != "dev" && IsHeldOut(name) })
		m.heldOut[folders] = known
	}
	return known
}
