package table

import (
	"regexp"
	"strings"
	"unicode"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"
)

// A unit's name has two readings. Names that look the same are one unit, else one person
// would be protected as two. Names that only seem to mean the same may be two people, so
// the owner is told and decides.

// Clean is a unit's name as the eye reads it: without characters that show nothing, with
// plain spaces in the place of all others and none around it, and with accents in one
// encoding (Unicode's NFC).
func Clean(text string) string {
	plain := strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case unseen(r):
			return -1
		}
		return r
	}, text)
	return norm.NFC.String(strings.TrimSpace(plain))
}

// unseen reports whether a character is Default_Ignorable_Code_Point, which Unicode derives
// from these classes (DerivedCoreProperties.txt).
func unseen(r rune) bool {
	return r > unicode.MaxASCII && unicode.In(r, unicode.Other_Default_Ignorable_Code_Point, unicode.Cf, unicode.Variation_Selector) &&
		!unicode.Is(unicode.Prepended_Concatenation_Mark, r) && (r < 0xfff9 || r > 0xfffb) && (r < 0x13430 || r > 0x1343f)
}

// Fold is equal for names that people take for one another: in it, capitals, widths and
// zeros in front of numbers do not count, nor do spaces and punctuation, unless they part two
// numbers.
func Fold(name string) string {
	var b strings.Builder
	number := false // ends what is written so far
	for _, part := range nameParts.FindAllString(cases.Fold().String(norm.NFKC.String(name)), -1) {
		digits := part[0] >= '0' && part[0] <= '9'
		if digits && number {
			b.WriteByte(' ')
		}
		if digits {
			part = strings.TrimLeft(part, "0")
		}
		b.WriteString(part)
		number = digits
	}
	return b.String()
}

var nameParts = regexp.MustCompile(`[0-9]+|[^0-9\pP\pZ\pS\pC]+`)

// ClassName is a class as a table holds it: as the eye reads it, and a whole number without
// the .0 that programs add where a column has gaps.
func ClassName(cell string) string {
	if cell = Clean(cell); !strings.Contains(cell, ".0") {
		return cell
	}
	return wholeNumber.ReplaceAllString(cell, "$1")
}

var wholeNumber = regexp.MustCompile(`^(\d+)\.0+$`)

// Rounded says whether a cell is a long number as spreadsheets abbreviate it, such as 1.99E+11.
func Rounded(cell string) bool { return rounded.MatchString(cell) }

var rounded = regexp.MustCompile(`^([0-9]([.,][0-9]+[eE]|E)\+[0-9]+|##+)$`)

// Missing says whether a cell is what programs write for a missing value.
func Missing(cell string) bool { return missing.MatchString(cell) }

var missing = regexp.MustCompile(`(?i)^(#?n/?a|<na>|nan|null|nil|\\n|[-?.]{2,}|\?)$`)
