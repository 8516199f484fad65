// Package terminal is text for people: facts in rows, numbers with their nouns, and
// nothing that steers the terminal in which it is shown.
package terminal

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"unicode"
)

// Table is text of labelled rows.
type Table struct{ strings.Builder }

// Row adds a label and what it stands for.
func (t *Table) Row(label, format string, args ...any) {
	fmt.Fprintf(t, "  %-22s %s\n", label, fmt.Sprintf(format, args...))
}

// Harmless takes away what would steer a terminal: names and words in a file
// are whatever its writer chose.
func Harmless(text string) string {
	return strings.Map(func(r rune) rune {
		if r == '\n' || unicode.IsPrint(r) {
			return r
		}
		return unicode.ReplacementChar
	}, text)
}

// Quote is a path as a shell takes it, for commands that people copy: with a backslash, since
// such a command often stands between quotation marks.
func Quote(path string) string {
	if runtime.GOOS == "windows" { // where a backslash escapes nothing
		if strings.ContainsAny(path, " &()[]{}^=;!',`<>|") {
			return `"` + path + `"`
		}
		return path
	}
	var b strings.Builder
	for _, c := range path {
		if !unicode.In(c, unicode.Letter, unicode.Mark, unicode.Digit) && !strings.ContainsRune("/._-:,+", c) {
			b.WriteByte('\\')
		}
		b.WriteRune(c)
	}
	return b.String()
}

// plurals holds the plurals that take more than an s.
var plurals = map[string]string{"class": "classes", "copy": "copies", "entry": "entries", "study": "studies"}

// Count is "1 run" or "2 runs", "1 entry" or "2 entries".
func Count(n int, what string) string {
	if n != 1 {
		what = cmp.Or(plurals[what], what+"s")
	}
	return fmt.Sprintf("%d %s", n, what)
}

// Rate is a number of things a second, two digits of it where they are few.
func Rate(perSecond float64) string {
	if perSecond < 9.95 {
		return fmt.Sprintf("%.2g", perSecond)
	}
	return fmt.Sprintf("%.0f", perSecond)
}

// OwnersEyes begins what only the owner of the data may read.
const OwnersEyes = "for the owner's eyes only: "

// ErrUsage is in the chain of an error about what a person typed.
var ErrUsage = errors.New("usage")

type usage struct{ error }

func (usage) Is(target error) bool { return target == ErrUsage }

func (u usage) Unwrap() error { return u.error }

// Usage puts ErrUsage into the error's chain.
func Usage(err error) error { return usage{err} }

type public struct{ error }

func (p public) Unwrap() error { return p.error }

// Public declares that an error's text tells nothing of private images. It returns nil for nil.
func Public(err error) error {
	if err == nil {
		return nil
	}
	return public{err}
}

// IsPublic reports whether an error comes from Public, and no text has been added to it since.
func IsPublic(err error) bool {
	if u, ok := err.(usage); ok {
		return IsPublic(u.error)
	}
	_, ok := err.(public)
	return ok
}
