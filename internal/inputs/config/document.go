package config

import (
	"errors"
	"fmt"
	"iter"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// document is a parsed file that knows where its keys stand.
type document struct {
	name  string
	lines []string
	root  ast.Node
	keys  map[string]place
	wide  struct { // the line that was last looked at
		number int
		line   []rune
	}
}

// place is where a key's value begins, from 1; columns count characters.
type place struct{ line, column int }

// SyntaxError is a mistake in a file, with its place.
type SyntaxError struct {
	File         string
	Line, Column int // from 1
	Problem      string
	Source       string // the line
}

// Error is one sentence, and below it the line with a caret under the place.
func (e *SyntaxError) Error() string {
	number := fmt.Sprintf("%5d | ", e.Line)
	// Tabs stay tabs, so that the caret stays below its character.
	indent := strings.Map(func(r rune) rune {
		if r == '\t' {
			return r
		}
		return ' '
	}, string([]rune(e.Source)[:min(e.Column-1, utf8.RuneCountInString(e.Source))]))
	return fmt.Sprintf("%s:%d:%d: %s\n%s%s\n%s%s^", e.File, e.Line, e.Column, e.Problem,
		number, e.Source, strings.Repeat(" ", len(number)), indent)
}

// parseDocument reads the file's structure and checks its keys against the
// fields of type t.
func parseDocument(name string, content []byte, t reflect.Type) (*document, error) {
	text, err := plainText(name, content)
	if err != nil {
		return nil, err
	}
	d := &document{name: name, lines: strings.Split(text, "\n"), keys: map[string]place{}}
	tokens := lexer.Tokenize(text)
	if at, problem := unbearable(tokens); at != nil {
		return nil, d.fail(at, "%s", problem)
	}
	file, err := parser.Parse(tokens, 0, parser.AllowDuplicateMapKey()) // walk reports duplicate keys in clearer words
	if err != nil {
		return nil, d.translate(err)
	}
	if len(file.Docs) > 1 && file.Docs[1].Body != nil {
		return nil, d.fail(file.Docs[1].Body.GetToken(), "a second document begins; a config file holds one")
	}
	if len(file.Docs) == 0 || file.Docs[0].Body == nil || file.Docs[0].Body.Type() == ast.CommentType {
		return nil, fmt.Errorf("%s is empty; examples/ holds complete config files", name)
	}
	d.root = file.Docs[0].Body
	return d, d.walk("", d.root, t)
}

// Limits on a file's structure. No real config comes near them: all keys together take 1 kB, and those of 64 labels 5
// kB.
const (
	maxDepth = 20      // levels of nesting, by indentation and brackets
	maxKeys  = 8 << 10 // bytes of all keys, plus 4 for each
	maxKey   = 200     // bytes of one key
)

// unbearable finds structures that no config has, and on which the parser would spend gigabytes or minutes: it stores
// the whole path with every value, and copies a section for each of its keys.
func unbearable(tokens token.Tokens) (at *token.Token, problem string) {
	var last *token.Token
	var columns []int // the indentation of each enclosing level, outside brackets
	brackets, keys, documents := 0, 0, 0
	for _, t := range tokens {
		switch t.Type {
		case token.CommentType:
			continue
		case token.AnchorType, token.AliasType, token.TagType:
			return t, "anchors, aliases and tags are not supported"
		case token.DocumentHeaderType:
			if documents++; documents > 2 { // the second may be an empty end
				return t, "a second document begins; a config file holds one"
			}
		case token.MappingKeyType:
			return t, "a key is written without a question mark"
		case token.MappingValueType:
			if last != nil {
				keys += len(last.Value)
			}
			if keys += 4; keys > maxKeys || last != nil && len(last.Value) > maxKey {
				return t, "no config file has as many keys, or as long ones"
			}
		case token.SequenceStartType, token.MappingStartType:
			brackets++
		case token.SequenceEndType, token.MappingEndType:
			brackets = max(brackets-1, 0)
		case token.SequenceEntryType:
			if brackets > 0 { // wrong there, but the parser takes it for one more list
				brackets++
			}
		}
		if brackets == 0 {
			for len(columns) > 0 && columns[len(columns)-1] >= t.Position.Column {
				columns = columns[:len(columns)-1]
			}
			columns = append(columns, t.Position.Column)
		}
		if len(columns)+brackets > maxDepth {
			return t, "this is nested deeper than anything in a config file"
		}
		last = t
	}
	return nil, ""
}

// walk checks the keys of a section and notes their places.
func (d *document) walk(path string, node ast.Node, t reflect.Type) error {
	var pairs []*ast.MappingValueNode
	switch n := node.(type) {
	case *ast.MappingNode:
		pairs = n.Values
	case *ast.MappingValueNode:
		pairs = []*ast.MappingValueNode{n}
	case *ast.NullNode:
		return d.fail(node.GetToken(), "%s must be a section of keys, not empty: its keys stand below it, indented", path)
	default:
		return d.fail(node.GetToken(), "%s must be a section of keys, not %s: %s", orFile(path), quote(node), syntax)
	}
	known := map[string]reflect.Type{}
	for f := range fields(t) {
		known[yamlName(f)] = f.Type
	}
	for _, pair := range pairs {
		key := pair.Key.GetToken()
		kind, ok := known[key.Value]
		if !ok {
			return d.fail(key, "%s", unknownKey(path, key.Value, t))
		}
		full := key.Value
		if path != "" {
			full = path + "." + full
		}
		if d.has(full) {
			return d.fail(key, "%s is given twice", full)
		}
		value := start(pair.Value).Position
		d.keys[full] = place{value.Line, value.Column}
		var err error
		if inner := section(kind); inner != nil {
			err = d.walk(full, pair.Value, inner)
		} else {
			pair.Value, err = d.value(full, pair.Value, kind)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// value checks a key's value against its type t. It is stricter than the YAML library, which accepts 1.5 as a whole
// number.
func (d *document) value(key string, node ast.Node, t reflect.Type) (ast.Node, error) {
	node = meant(node, t)
	at := node.GetToken()
	fits := false
	switch n := node.(type) {
	case *ast.NullNode:
		return nil, d.fail(at, "%s has no value", key)
	case *ast.SequenceNode:
		switch {
		case t.Kind() == reflect.Slice && section(t.Elem()) != nil:
			for i, entry := range n.Values {
				if err := d.walk(fmt.Sprintf("%s[%d]", key, i), entry, t.Elem()); err != nil {
					return nil, err
				}
			}
			fits = true
		case t.Kind() == reflect.Slice:
			for i, entry := range n.Values {
				var err error
				if n.Values[i], err = d.value("each of "+key, entry, t.Elem()); err != nil {
					return nil, err
				}
			}
			fits = true
		case t == sizeType && len(n.Values) == 2:
			fits = true
			for i, side := range n.Values {
				var err error
				n.Values[i], err = d.value(key, side, t.Elem())
				fits = fits && err == nil
			}
		}
	case *ast.MappingNode:
		if t.Kind() == reflect.Map {
			return n, d.entries(key, n.Values, t.Elem())
		}
	case *ast.IntegerNode:
		if octal.MatchString(at.Value) {
			return nil, d.fail(at, "%s: YAML reads %s as the octal number %v; write %s, or %[3]v if you mean that", key, at.Value, n.Value, strings.TrimLeft(at.Value, "+0"))
		}
		fits = t == sizeType && inRange(n.Value, reflect.Int) || t.Kind() == reflect.Float64 || inRange(n.Value, t.Kind())
	case *ast.FloatNode, *ast.InfinityNode, *ast.NanNode:
		fits = t.Kind() == reflect.Float64
	case *ast.BoolNode:
		fits = t.Kind() == reflect.Bool
	case *ast.LiteralNode:
		fits = t.Kind() == reflect.String
	case *ast.StringNode: // the parser takes 1e-5 for text
		if escape := d.escape(at); escape != "" {
			return nil, d.fail(at, "%s: %s", key, backslash(escape))
		}
		if at.Type == token.StringType && swallowed.MatchString(at.Origin) {
			return nil, d.fail(at, "%s: the line after this one is indented further and so belongs to the text: indent both alike", key)
		}
		fits = t.Kind() == reflect.String || t.Kind() == reflect.Float64 && exponent.MatchString(at.Origin)
	}
	if !fits {
		return nil, d.fail(start(node), "%s must be %s, not %s%s", key, describe(t), quote(node), example(t))
	}
	return node, nil
}

// entries checks a key whose value maps names of the user's, such as those of classes, to values of type t.
func (d *document) entries(key string, pairs []*ast.MappingValueNode, t reflect.Type) (err error) {
	seen := map[string]bool{}
	for _, pair := range pairs {
		name := pair.Key.GetToken()
		if seen[name.Value] {
			return d.fail(name, "%s has %s twice", key, name.Value)
		}
		seen[name.Value], pair.Key = true, ast.String(token.String(name.Value, name.Origin, name.Position)) // 007 and yes are names too
		if pair.Value, err = d.value("each of "+key, pair.Value, t); err != nil {
			return err
		}
	}
	return nil
}

// inRange tells whether the parser's integer fits a kind of integer.
func inRange(v any, kind reflect.Kind) bool {
	small, negativeAllowed := v.(int64) // the parser's type of negative ones
	_, large := v.(uint64)
	switch kind {
	case reflect.Int:
		return negativeAllowed && small >= math.MinInt || large && v.(uint64) <= math.MaxInt
	case reflect.Uint64:
		return large || negativeAllowed && small >= 0
	}
	return false
}

// exponent matches a number such as 1e-5, which YAML 1.2 allows but the parser takes for a string. It is matched
// against the file's own text, so that a quoted '1e-5' stays a string.
var exponent = regexp.MustCompile(`^\s*[-+]?[0-9]+(\.[0-9]*)?[eE][-+]?[0-9]+\s*$`)

func orFile(path string) string {
	if path == "" {
		return "the file"
	}
	return path
}

// start is the first token of a node: a mapping's own token is its colon.
func start(node ast.Node) *token.Token {
	switch n := node.(type) {
	case *ast.MappingNode:
		if n.IsFlowStyle || len(n.Values) == 0 {
			return n.Start
		}
		return n.Values[0].Key.GetToken()
	case *ast.MappingValueNode:
		return n.Key.GetToken()
	}
	return node.GetToken()
}

func unknownKey(path, key string, t reflect.Type) string {
	var names []string
	for f := range fields(t) {
		if path != "" || !slices.Contains(supersededKeys, yamlName(f)) {
			names = append(names, yamlName(f))
		}
	}
	where := ""
	if path != "" {
		where = " in " + path
	}
	if near := nearest(key, names); near != "" {
		return fmt.Sprintf("unknown key %q%s; did you mean %q?", key, where, near)
	}
	return fmt.Sprintf("unknown key %q%s; known are %s", key, where, strings.Join(names, ", "))
}

func (d *document) has(key string) bool {
	_, ok := d.keys[key]
	return ok
}

// decode puts the values into dst, which keeps what the file does not name.
func (d *document) decode(dst any) error {
	if err := yaml.NodeToValue(d.root, dst, yaml.Strict()); err != nil {
		return d.translate(err)
	}
	return nil
}

// translate turns an error of the YAML library into a SyntaxError. Only numbers out of range get here; document.value
// has refused values of the wrong type.
func (d *document) translate(err error) error {
	if positioned, ok := errors.AsType[yaml.Error](err); ok && positioned.GetToken() != nil {
		return d.fail(positioned.GetToken(), "%s: %s", positioned.GetMessage(), syntax)
	}
	return fmt.Errorf("%s: %w", d.name, err)
}

// syntax is the remedy that is appended to the parser's errors.
const syntax = "write each key as `key: value`, with a space behind the colon; indent a section's lines alike, " +
	"with plain spaces; put a text with signs or backslashes between single quotation marks"

// example shows how a value of a type is written, as the end of a sentence.
func example(t reflect.Type) string {
	switch {
	case t.Kind() == reflect.Float64:
		return ": write it like 0.5 or 1e-5"
	case t.Kind() == reflect.Int || t.Kind() == reflect.Uint64:
		return ": write digits alone, with no zero in front"
	case t.Kind() == reflect.Slice && t != sizeType:
		return ": write it like [a, b]"
	}
	return ""
}

// locate adds to a ValueError where its key's value comes from.
func (d *document) locate(err error, overrides []Override) error {
	var impossible *ValueError
	if !errors.As(err, &impossible) {
		return err
	}
	for _, o := range overrides {
		if o.Key == impossible.Key && o.Source == sweepFlag {
			return err
		} else if o.Key == impossible.Key {
			return fmt.Errorf("the environment's %s: %w", o.Source, err)
		}
	}
	if p, ok := d.keys[impossible.Key]; ok {
		return d.failAt(p.line, p.column, err.Error())
	}
	return fmt.Errorf("%s: %w", d.name, err)
}

func (d *document) fail(at *token.Token, problem string, args ...any) error {
	return d.failAt(at.Position.Line, at.Position.Column, fmt.Sprintf(problem, args...))
}

func (d *document) failAt(line, column int, problem string) error {
	source := ""
	if line >= 1 && line <= len(d.lines) {
		source = strings.TrimRight(d.lines[line-1], "\r")
	}
	return &SyntaxError{File: d.name, Line: line, Column: max(column, 1), Problem: problem, Source: source}
}

// quote formats a value for an error message.
func quote(node ast.Node) string {
	switch node.(type) {
	case *ast.SequenceNode:
		return "a list"
	case *ast.MappingNode, *ast.MappingValueNode:
		return "a section"
	}
	return fmt.Sprintf("%q", node.GetToken().Value)
}

// fields are the fields of a struct type that have keys.
func fields(t reflect.Type) iter.Seq[reflect.StructField] {
	return func(yield func(reflect.StructField) bool) {
		for _, f := range reflect.VisibleFields(t) {
			if !f.Anonymous && yamlName(f) != "-" && !yield(f) {
				return
			}
		}
	}
}

func yamlName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
	return name
}

// section is the struct type of a section's field, or nil for a value.
func section(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() == reflect.Struct {
		return t
	}
	return nil
}

// describe is a type in a user's words.
func describe(t reflect.Type) string {
	if t == sizeType {
		return "a whole number or [height, width]"
	}
	if t == windowType {
		return "two values such as 0..4095, two percentiles such as 0.5%..99.5%, dicom or minmax"
	}
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int:
		return "a whole number"
	case reflect.Uint64:
		return "a whole number from 0"
	case reflect.Float64:
		return "a number"
	case reflect.String:
		return "text"
	case reflect.Struct:
		return "a section"
	case reflect.Map:
		return "pairs such as {name: value}, each value " + describe(t.Elem())
	default:
		return "a list, each " + describe(t.Elem())
	}
}
