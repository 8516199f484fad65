package config

import (
	"regexp"
	"strings"

	"github.com/goccy/go-yaml/token"
)

// This file finds values that YAML accepts, but reads differently from what people mean.

// octal matches a number such as 010, which people mean as decimal and YAML 1.1 reads as octal.
var octal = regexp.MustCompile(`^[-+]?0[0-7]+$`)

// swallowed matches an unquoted string that continues with what looks like the next list entry or key, as after a wrong
// indentation.
var swallowed = regexp.MustCompile(`\n *(- |\w+:)`)

func backslash(escape string) string {
	return "between double quotation marks a backslash begins an escape, here " + escape + ": put Windows paths between single ones"
}

// escape returns the first unintended backslash escape in a double-quoted string, such as those in "C:\Patients" and
// "D:\new". An escape counts as unintended if no config needs its character, or if it lacks its digits, in which case
// the library would make a character up.
func (d *document) escape(at *token.Token) string {
	if at.Type != token.DoubleQuoteType || !strings.Contains(at.Origin, `\`) {
		return ""
	}
	text := d.quoted(at.Position)
	if path := windowsPath.FindStringSubmatch(text); path != nil {
		return path[1]
	}
	for _, found := range escapes.FindAllString(text, -1) {
		if !wanted.MatchString(found) {
			return found[:2]
		}
	}
	return ""
}

// quoted returns a text between double quotation marks as the file has it, which the library does
// not keep.
func (d *document) quoted(at *token.Position) string {
	if d.wide.number != at.Line { // a line may hold thousands of texts
		d.wide.number, d.wide.line = at.Line, []rune(d.lines[at.Line-1])
	}
	line, from, next := d.wide.line, at.Column-1, at.Line
	var text strings.Builder
	for i, escaped := min(from, len(line)), false; ; i++ {
		for i == len(line) {
			if next == len(d.lines) {
				return text.String()
			}
			text.WriteByte('\n')
			line, i, escaped = []rune(d.lines[next]), 0, false
			next++
		}
		text.WriteRune(line[i])
		if line[i] == '"' && !escaped && text.Len() > 1 {
			return text.String()
		}
		escaped = line[i] == '\\' && !escaped
	}
}

var (
	windowsPath = regexp.MustCompile(`^"[A-Za-z]:(\\[^\\"])`)
	escapes     = regexp.MustCompile(`\\(x[0-9A-Fa-f]{0,2}|u[0-9A-Fa-f]{0,4}|U[0-9A-Fa-f]{0,8}|(?s:.))`)
	wanted      = regexp.MustCompile(`^\\([\\"/ _\n]|x..|u....|U........)$`)
)
