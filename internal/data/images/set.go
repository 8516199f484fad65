package images

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

// Set is a sequence of labelled images of one shape, as package dataset's
// Dataset: see there.
type Set interface {
	Len() int
	Shape() (c, h, w int)
	Classes() []string
	Image(i int) []uint8
	Label(i int) int
}

// Layout is what a Writer knows of its images before it sees them.
type Layout struct {
	Images  int // how many will come
	C, H, W int
	Classes []string
	Label   func(i int) int // class of image i
	// Probabilities returns the soft label of image i. It is nil if the images have only hard labels.
	Probabilities func(i int) []float32
	// Origin says in a word where image i comes from; nil where that is not stored.
	Origin func(i int) string
	// Metadata are nil where an image has one label.
	Metadata *Metadata
	// Regions are nil where images have neither masks nor boxes.
	Regions *Regions
}

// LayoutOf returns the layout of a set's files.
func LayoutOf(s Set) Layout {
	c, h, w := s.Shape()
	l := Layout{Images: s.Len(), C: c, H: h, W: w, Classes: s.Classes(), Label: s.Label}
	if soft, ok := s.(interface{ Probabilities(i int) []float32 }); ok && s.Len() > 0 && soft.Probabilities(0) != nil {
		l.Probabilities = soft.Probabilities
	}
	if a, ok := s.(Annotated); ok {
		l = LayoutOf(a.Set)
		l.Metadata, l.Regions = a.Metadata, a.Regions
	}
	return l
}

// Annotated is a set whose Layout has these Metadata and these Regions.
type Annotated struct {
	Set
	Metadata *Metadata
	Regions  *Regions
}

// Writer stores images one after another, in memory that does not grow with
// their number.
type Writer interface {
	// Add stores the next image, C·H·W bytes in the order channel, row, column.
	Add(image []uint8) error
	// Close makes what was written appear under its name, in place of what was
	// there. All images must have been added.
	Close() error
	// Abort removes what was written; after Close it does nothing.
	Abort()
}

// WriteNPZ stores a set as CreateNPZ's archive.
func WriteNPZ(path string, s Set) error {
	z, err := CreateNPZ(path, LayoutOf(s))
	if err != nil {
		return err
	}
	return writeAll(z, s)
}

func writeAll(w Writer, s Set) error {
	return WriteAll(w, func(add func([]uint8) error) (err error) {
		for i := 0; i < s.Len() && err == nil; i++ {
			err = add(s.Image(i))
		}
		return err
	})
}

// WriteAll gives w the images that each adds, and closes it.
func WriteAll(w Writer, each func(add func(image []uint8) error) error) error {
	defer w.Abort()
	if err := each(w.Add); err != nil {
		return err
	}
	return w.Close()
}

// SafeNames makes class names into names of folders, all different, on every
// usual file system: letters, marks and digits of any script, spaces inside,
// dots, dashes and underscores; not beginning with a dot, and no device of
// Windows. Names are composed (NFC), as most systems write them.
// Hugging Face datasets skips none of the folders, and takes none for a split.
func SafeNames(classes []string) []string {
	names := make([]string, len(classes))
	taken := map[string]bool{originsFile: true, metadataFile: true, MetadataCSV: true}
	for i, class := range classes {
		name := strings.TrimRight(strings.Map(safeRune, norm.NFC.String(class)), " .")
		name = nameWord.ReplaceAllStringFunc(name, markSplitWord)
		if name == "" || strings.HasPrefix(name, "__") || strings.HasPrefix(name, ".") || strings.HasPrefix(name, " ") || len(name) > 100 || isDevice(name) {
			name = fmt.Sprintf("class-%d", i)
		}
		for taken[folded(name)] {
			name = fmt.Sprintf("%s-%d", name, i)
		}
		taken[folded(name)] = true
		names[i] = name
	}
	return names
}

// nameWord is a word of a folder's name, as Hugging Face datasets delimits them.
var nameWord = regexp.MustCompile(`[^-._ 0-9]+`)

// markSplitWord changes a word that would name a split. A suffix keeps the alphabetical order, by
// which torchvision numbers classes.
func markSplitWord(word string) string {
	switch word {
	case "train", "training", "validation", "valid", "val", "dev", "test", "testing", "eval", "evaluation":
		return word + "(class)"
	}
	return word
}

func safeRune(r rune) rune {
	switch {
	case unicode.IsLetter(r), unicode.IsMark(r), unicode.IsDigit(r), strings.ContainsRune(" .-_", r):
		return r
	case r == '\u200c', r == '\u200d': // they join letters of Indic and Persian words
		return r
	}
	return '_'
}

// folded is equal for names that some file system takes for one: they ignore
// case, or how characters are composed.
func folded(name string) string { return norm.NFKC.String(strings.ToLower(name)) }

// isDevice knows the names that Windows keeps for devices, whatever follows a
// dot.
func isDevice(name string) bool {
	stem, _, _ := strings.Cut(strings.ToUpper(name), ".")
	stem = strings.TrimRight(stem, " ")
	switch stem {
	case "CON", "PRN", "AUX", "NUL", "CONIN$", "CONOUT$":
		return true
	}
	return len(stem) == 4 && (strings.HasPrefix(stem, "COM") || strings.HasPrefix(stem, "LPT")) && stem[3] >= '0' && stem[3] <= '9'
}
