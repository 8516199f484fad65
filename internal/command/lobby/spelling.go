package lobby

import (
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/inputs/config"
)

// A spelling is a name without what cannot change its meaning.
type spelling struct {
	number string // in front, as in 01_tumour; "" without one
	words  string
}

var (
	numberInFront = regexp.MustCompile(`^0*(\d+)[-_.) ]+(\pL.*)$`)
	wholeNumber   = regexp.MustCompile(`^0*(\d+)(\.0+)?$`)
	// A hyphen separates words only between letters: HER2- and -1 mean something else without theirs.
	hyphenInWords = regexp.MustCompile(`(\pL)-(\pL)`)
	spaceInDigits = regexp.MustCompile(`(\d)[ _]+(\d)`)
)

// spell drops case, Unicode form, invisible characters, the separators of words and the padding of numbers.
func spell(name string) (s spelling) {
	name = strings.Map(func(c rune) rune {
		switch {
		case unicode.Is(unicode.Cf, c):
			return -1
		case unicode.Is(unicode.Pd, c), c == '−':
			return '-'
		}
		return c
	}, name)
	name = strings.TrimSpace(norm.NFKC.String(cases.Fold().String(norm.NFKC.String(name))))
	if m := wholeNumber.FindStringSubmatch(name); m != nil {
		return spelling{words: m[1]}
	}
	if m := numberInFront.FindStringSubmatch(name); m != nil {
		s.number = m[1]
		name = m[2]
	}
	name = hyphenInWords.ReplaceAllString(name, "$1$2")
	name = spaceInDigits.ReplaceAllString(name, "$1\x00$2")
	s.words = strings.NewReplacer(" ", "", "_", "").Replace(name)
	return s
}

// Alike reports whether two names differ at most in their spelling, or in a number that one has in front.
func Alike(a, b string) bool { return spell(a).alike(spell(b)) }

func (s spelling) alike(t spelling) bool {
	return s.words == t.words && (s.number == t.number || s.number == "" || t.number == "")
}

// An outline is a name's letters without their accents, and its digits.
type outline struct{ letters, digits string }

func (s spelling) outline() outline {
	only := func(keep func(rune) bool) string {
		return strings.Map(func(c rune) rune {
			if keep(c) {
				return c
			}
			return -1
		}, norm.NFD.String(s.words))
	}
	return outline{only(unicode.IsLetter), only(unicode.IsDigit)}
}

// Names of so many bytes may be one or two edits apart, or part of a longer one, and still be the same word.
const oneEditFrom, twoEditsFrom, partFrom = 4, 7, 3

// similar reports whether two names may be variants of one word, such as tumor and tumour, or glioma and glioma_tumor.
func (o outline) similar(p outline) bool {
	short, long := o.letters, p.letters
	if len(short) > len(long) {
		short, long = long, short
	}
	edits := 0
	switch {
	case o.digits != p.digits:
		return false
	case short == long, len(short) >= partFrom && strings.HasPrefix(long, short):
		return true
	case len(short) >= twoEditsFrom:
		edits = 2
	case len(short) >= oneEditFrom:
		edits = 1
	}
	return len(long)-len(short) <= edits && len(long) <= maxCompared && config.Edits(short, long) <= edits
}

// maxCompared bounds the bytes of names whose edits are counted, which takes their square.
const maxCompared = 64
