// Package problem describes what is wrong with a user's images: a Problem of the check before the first charge, or
// a message of some Kind. The command line and the Python package add the names of their own flags and keywords.
package problem

import (
	"fmt"
	"slices"
	"strings"
)

// Problem is one finding. Only Evidence and the values of Settings may hold private names or counts.
type Problem struct {
	Check    string // the entry of data.skip_checks that overrules it, if there is one
	Cause    string
	Evidence string
	Remedy   string
	Settings []Setting // those that Remedy asks to change
	Minor    bool      // it refuses no run
}

// Setting is a config key, with the value that is proposed for it, if any.
type Setting struct{ Key, Value string }

// Keys returns settings without proposed values.
func Keys(keys ...string) (settings []Setting) {
	for _, key := range keys {
		settings = append(settings, Setting{Key: key})
	}
	return settings
}

// Summary returns the cause and the remedy, which name nobody.
func (p Problem) Summary() string { return p.Cause + ": " + p.Remedy }

// Detail returns all of the problem, for the owner of the images.
func (p Problem) Detail() string {
	text := p.Summary()
	if p.Evidence != "" {
		text = fmt.Sprintf("%s (%s): %s", p.Cause, p.Evidence, p.Remedy)
	}
	var proposed []string
	for _, s := range p.Settings {
		if s.Value != "" {
			proposed = append(proposed, fmt.Sprintf("%s: %q", s.Key, s.Value))
		}
	}
	if proposed != nil {
		text += " (" + strings.Join(proposed, ", ") + ")"
	}
	return text
}

// List is the error of a refusal. Its text names nobody.
type List []Problem

func (l List) Error() string { return l.text(Problem.Summary) }

// Detail returns the error's text for the owner of the images.
func (l List) Detail() string { return l.text(Problem.Detail) }

func (l List) text(of func(Problem) string) string {
	var lines []string
	for _, p := range l {
		lines = append(lines, of(p))
	}
	if checks := l.Checks(); checks != nil {
		lines = append(lines, fmt.Sprintf("Nothing was spent. To go on all the same, set data.skip_checks: [%s].",
			strings.Join(checks, ", ")))
	}
	return strings.Join(lines, "\n")
}

// Checks returns the entries of data.skip_checks that overrule the problems.
func (l List) Checks() (checks []string) {
	for _, p := range l {
		if p.Check != "" && !slices.Contains(checks, p.Check) {
			checks = append(checks, p.Check)
		}
	}
	return checks
}

// Redacted returns the problems without what only the owner may read.
func (l List) Redacted() (redacted List) {
	for _, p := range l {
		p.Evidence = ""
		p.Settings = slices.Clone(p.Settings)
		for i := range p.Settings {
			p.Settings[i].Value = ""
		}
		redacted = append(redacted, p)
	}
	return redacted
}
