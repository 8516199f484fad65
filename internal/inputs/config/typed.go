package config

import (
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"github.com/dploda/dploda/internal/format/plaintext"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// plainText is what a file says, whichever way an editor has stored it: UTF-8, or UTF-16
// behind its mark; lines that end as on Windows or old Macs; tabs left on empty lines.
func plainText(name string, content []byte) (string, error) {
	text, err := plaintext.Decode(content)
	switch {
	case err != nil:
		return "", fmt.Errorf("%s is not a config file in UTF-8 text: if it is a config, save it with the encoding UTF-8", name)
	case strings.HasPrefix(string(text), `{\rtf`):
		return "", fmt.Errorf("%s is formatted text (RTF): save the config as plain text", name)
	}
	lines := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text))
	return tabbedBlank.ReplaceAllString(lines, "$1"), nil
}

// tabbedBlank is an empty line or a comment that a tab indents, which YAML forbids.
var tabbedBlank = regexp.MustCompile(`(?m)^ *\t[ \t]*(#.*)?$`)

// meant is a scalar as the type of its key reads it, where that type allows one reading
// only: YAML takes 001 and true for no text, "8" for no number and yes for no truth.
func meant(node ast.Node, t reflect.Type) ast.Node {
	at := node.GetToken()
	switch n := node.(type) {
	case *ast.IntegerNode, *ast.FloatNode, *ast.InfinityNode, *ast.NanNode, *ast.BoolNode:
		if t.Kind() == reflect.String {
			return ast.String(token.String(at.Value, at.Origin, at.Position))
		}
	case *ast.StringNode:
		quoted := at.Type == token.DoubleQuoteType || at.Type == token.SingleQuoteType
		switch truth, known := truths[strings.ToLower(n.Value)]; {
		case t.Kind() == reflect.Bool && known:
			return plain(truth, at.Position)
		case isNumber(t) && quoted && numeral.MatchString(n.Value):
			return plain(n.Value, at.Position)
		}
	}
	return node
}

var truths = map[string]string{
	"true": "true", "yes": "true", "on": "true", "y": "true",
	"false": "false", "no": "false", "off": "false", "n": "false",
}

var numeral = regexp.MustCompile(`^[-+]?[0-9.]+([eE][-+]?[0-9]+)?$`)

// plain is a value as if it stood in the file without quotation marks.
func plain(text string, at *token.Position) ast.Node {
	file, err := parser.Parse(token.Tokens{token.New(text, text, at)}, 0)
	if err != nil {
		panic(err) // one word always parses
	}
	return file.Docs[0].Body
}

// words spells values that are one of a few words as this package knows them.
func words(values ...*string) {
	for _, v := range values {
		*v = strings.ToLower(strings.Trim(*v, "“”„‘’"))
		if known, ok := spellings[*v]; ok {
			*v = known
		}
	}
}

var spellings = map[string]string{"gray": "grey", "grayscale": "grey", "greyscale": "grey"}

func isNumber(t reflect.Type) bool {
	return t.Kind() == reflect.Int || t.Kind() == reflect.Uint64 || t.Kind() == reflect.Float64 || t == sizeType
}
