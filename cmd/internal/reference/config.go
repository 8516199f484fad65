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
default. A default of – is unset: the key is required, or follows from others. An optional section's defaults hold only if the config has that section. %s prints the
values that a run would have. The sections of [superseded methods](../compatibility.md#superseded-methods) are left out.

For completion in an editor, put a line such as %s first in the file;
%s does.
`, code("dploda run CONFIG --dry-run"), code("# yaml-language-server: $schema=run.schema.json"), code("dploda init"))
	var run configFile // the other configs refer to it for what they have alike
	for _, c := range configs {
		fmt.Fprintf(&b, "\n## %s\n\nJSON Schema: [%s](%[2]s).\n\n%s", c.title, c.schemaFile(), c.table("", configFile{}))
		sections, alike := "", []string(nil)
		for _, k := range c.keys {
			above, _, nested := strings.CutLast(k.Path, ".")
			switch {
			case k.Section() == nil, strings.Contains(k.meaning, " is superseded"), nested && c.alike(above, run):
			case c.alike(k.Path, run):
				alike = append(alike, "["+code(k.Path)+"](#"+anchor(k.Path)+")")
			default:
				sections += c.describeSection(k, run)
			}
		}
		if alike != nil {
			b.WriteString("\nAs in a run: " + strings.Join(alike, ", ") + ".\n")
		}
		b.WriteString(sections)
		run = configs[0]
	}
	return b.String()
}

// alike reports whether a section has the keys and defaults that it has in a run.
func (c configFile) alike(section string, run configFile) bool {
	return slices.EqualFunc(c.children(section), run.children(section), key.same)
}

// rarelyEdited are the sections that a command writes, that diffusers documents, or that only built-in bases use.
var rarelyEdited = []string{"data.annotations.columns", "sites", "unet", "train.condition_mix", "train.handwriting"}

// describeSection gives a heading, a sentence, and a table or only the keys' names.
func (c configFile) describeSection(k key, run configFile) string {
	about, keys := k.meaning, c.table(k.Path, run)
	if k.optional() {
		about += " It is optional."
	}
	if slices.Contains(rarelyEdited, k.Path) {
		var names []string
		for _, child := range c.children(k.Path) {
			names = append(names, code(strings.TrimPrefix(child.Path, k.Path+".")))
		}
		keys = fmt.Sprintf("[The schema](%s) describes its keys: %s.\n", c.schemaFile(), strings.Join(names, ", "))
	}
	return fmt.Sprintf("\n### %s\n\n%s\n\n%s", strings.TrimPrefix(c.name+": "+k.Path, "run: "), about, keys)
}

func anchor(section string) string { return strings.ReplaceAll(section, ".", "") }

// children are the keys of a section; "" is the file's top.
func (c configFile) children(section string) []key {
	return slices.DeleteFunc(slices.Clone(c.keys), func(k key) bool { return k.Path[:max(0, strings.LastIndexByte(k.Path, '.'))] != section })
}

var shortType = strings.NewReplacer("a list, each a whole number", "integers", "a list, each a number", "numbers", "a list, each a section", "sections", "a list, each ", "list of ", "a whole number", "integer", "a number", "number", "true or false", "boolean")

// table has the keys of a section that are not as in run.
func (c configFile) table(section string, run configFile) string {
	table, shared := tableHead("key", "values", "default", "meaning"), ""
	for _, k := range c.children(section) {
		if k.Section() != nil {
			continue
		}
		if slices.ContainsFunc(run.children(section), func(r key) bool { return r.Path == k.Path && k.same(r) }) {
			shared = "\nThe other keys are as [in a run](#" + anchor(section) + ").\n"
			continue
		}
		values, value := shortType.Replace(k.Type()), "–"
		switch {
		case k.limits == "":
		case values == "text", values == k.limits: // the limits say it all
			values = k.limits
		default:
			values += ": " + k.limits
		}
		if !k.unset() {
			value = code(k.Text())
		}
		table += row(code(k.Path), values, value, predicate(code(k.Path), k.meaning))
	}
	return table + shared
}
