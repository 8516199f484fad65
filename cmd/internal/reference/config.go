package reference

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/inputs/config"
)

// configFile is one of the three kinds of config.
type configFile struct {
	name, title string
	keys        []key
}

type key struct {
	config.Key // with its default
	meaning    string
	limits     string
}

// folderRun is a valid config with what no example has.
const folderRun = "data: {kind: folder, class_names: [a, b], nominal_size: 1000}\nprivacy: {domain: d}\nscore: {}\n"

func describeConfigs(root string, src *source) ([]configFile, error) {
	paths, err := filepath.Glob(filepath.Join(root, "examples", "*.yaml"))
	if err != nil {
		return nil, err
	}
	texts := [][]byte{[]byte(folderRun)}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		texts = append(texts, text)
	}
	run, pretrain, compare := config.Defaults()
	return []configFile{
		{"run", "A run", describeKeys(src, run, valid(texts, config.ParseRun))},
		{"pretrain", "A pre-training", describeKeys(src, pretrain, valid(texts, config.ParsePretrain))},
		{"compare", "A comparison", describeKeys(src, compare, valid(texts, config.ParseCompare))},
	}, nil
}

func describeKeys(src *source, defaults any, examples []example) (keys []key) {
	for _, k := range config.Keys(defaults) {
		keys = append(keys, key{k, src.meaning(k), limits(k, examples)})
	}
	return keys
}

// meaning is a key's comment or a section's type's, with keys in the place of Go's names.
func (s *source) meaning(k config.Key) string {
	describe := func(owner reflect.Type, name, comment string) string {
		if rest, ok := strings.CutPrefix(comment, name); ok {
			comment = code(k.Path) + rest
		}
		return withKeys(owner, predicate("", comment))
	}
	if t := k.Section(); t != nil {
		return describe(t, t.Name(), s.types[t.Name()])
	}
	fields := s.fields[k.Owner.Name()]
	f := fields[slices.IndexFunc(fields, func(f field) bool { return f.name == k.Field.Name })]
	return describe(k.Owner, f.name, f.comment)
}

var exported = regexp.MustCompile(`(^|[^\w-])[A-Z]\w+`)

func withKeys(owner reflect.Type, text string) string {
	return exported.ReplaceAllStringFunc(text, func(match string) string {
		at := strings.IndexFunc(match, func(r rune) bool { return r >= 'A' && r <= 'Z' })
		f, ok := owner.FieldByName(match[at:])
		name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		if !ok || name == "-" {
			return match
		}
		return match[:at] + code(name)
	})
}

func (k key) same(o key) bool {
	return k.Owner == o.Owner && reflect.DeepEqual(k.Value.Interface(), o.Value.Interface())
}

func (k key) optional() bool { return k.Field.Type.Kind() == reflect.Pointer }

var excludesZero = regexp.MustCompile(`^([1-9]\d* to \d+$|more than 0|must be given)`)

// unset reports a default that says nothing: an empty text or list, or a 0 that is not allowed.
func (k key) unset() bool {
	switch k.Value.Kind() {
	case reflect.Bool:
		return false
	case reflect.Int, reflect.Uint64, reflect.Float64:
		return k.Value.IsZero() && excludesZero.MatchString(k.limits)
	}
	return k.Value.IsZero()
}

func configPage(configs []configFile) string {
	var b strings.Builder
	fmt.Fprintf(&b, `A key comes from a flag, else from [the environment](environment.md#keys), else from the file, else from its
default. A default of – is unset: the key is required, or follows from others. %s prints the
values that a run would have.

For completion in an editor, put a line such as %s first in the file;
%s does.
`, code("dploda run CONFIG --dry-run"), code("# yaml-language-server: $schema=run.schema.json"), code("dploda init"))
	for i, c := range configs {
		fmt.Fprintf(&b, "\n## %s\n\nJSON Schema: [%s](%[2]s).\n\n", c.title, c.schemaFile())
		b.WriteString(c.table(""))
		for _, k := range c.keys {
			if k.Section() == nil {
				continue
			}
			fmt.Fprintf(&b, "\n### %s\n\n", strings.TrimPrefix(c.name+": "+k.Path, "run: "))
			if i > 0 && slices.EqualFunc(c.children(k.Path), configs[0].children(k.Path), key.same) {
				fmt.Fprintf(&b, "As [in a run](#%s).\n", strings.ReplaceAll(k.Path, ".", ""))
				continue
			}
			b.WriteString(k.meaning)
			if k.optional() {
				b.WriteString(" The section is optional; its defaults hold where it is there.")
			}
			b.WriteString("\n\n" + c.table(k.Path))
		}
	}
	return b.String()
}

// children are the keys of a section; "" is the file's top.
func (c configFile) children(section string) []key {
	return slices.DeleteFunc(slices.Clone(c.keys), func(k key) bool { return k.Path[:max(0, strings.LastIndexByte(k.Path, '.'))] != section })
}

var shortType = strings.NewReplacer("a list, each a whole number", "integers", "a list, each a number", "numbers", "a list, each a section", "sections", "a list, each ", "list of ", "a whole number", "integer", "a number", "number")

func (c configFile) table(section string) string {
	table := tableHead("key", "type", "default", "limits", "meaning")
	for _, k := range c.children(section) {
		if k.Section() != nil {
			continue
		}
		value := "–"
		if !k.unset() {
			value = code(k.Text())
		}
		table += row(code(k.Path), shortType.Replace(k.Type()), value, k.limits, k.meaning)
	}
	return table
}
