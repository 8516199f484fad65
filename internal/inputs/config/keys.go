package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

// Key is a key or a section of a config file.
type Key struct {
	Path  string       // "finetune.steps"
	Owner reflect.Type // the struct that has Field
	Field reflect.StructField
	Value reflect.Value // a nil pointer for a section that is absent
}

// Section is the struct of a section's keys; nil for a key that holds a value.
func (k Key) Section() reflect.Type { return section(k.Field.Type) }

// Type describes the type of the key's value in a user's words, such as "a whole number or [height, width]".
func (k Key) Type() string { return describe(k.Field.Type) }

// Text is the key's value as YAML.
func (k Key) Text() string { return inline(k.Value.Interface()) }

// Keys lists the keys of a pointer to a spec in its order, each section before its keys.
func Keys(spec any) []Key { return keysOf("", reflect.ValueOf(spec).Elem()) }

func keysOf(prefix string, v reflect.Value) (keys []Key) {
	for f := range fields(v.Type()) {
		k := Key{prefix + yamlName(f), v.Type(), f, v.FieldByIndex(f.Index)}
		keys = append(keys, k)
		if inner := reflect.Indirect(k.Value); k.Section() != nil && inner.IsValid() {
			keys = append(keys, keysOf(k.Path+".", inner)...)
		}
	}
	return keys
}

// Defaults returns the defaults of the three types of config, with every optional section present.
func Defaults() (*RunSpec, *PretrainSpec, *CompareSpec) {
	r, p, c := withSections(defaultRun()), withSections(defaultPretrain()), withSections(defaultCompare())
	return &r, &p, &c
}

// Unsaid lists, as YAML comments, the keys that Resolved leaves out for being at their defaults,
// and the sections that the run does not have.
func (r *RunSpec) Unsaid() string {
	said := KeyPaths("", r.text(sameRun))
	var b strings.Builder
	var absent []string
	for _, k := range Keys(r) {
		switch {
		case slices.Contains(said, k.Path), slices.Contains(supersededKeys, k.Path):
		case k.Section() == nil:
			fmt.Fprintf(&b, "#   %s: %s\n", k.Path, k.Text())
		case k.Value.Kind() == reflect.Pointer:
			absent = append(absent, k.Path)
		}
	}
	return fmt.Sprintf("# further keys, at their defaults:\n%s# sections that are left out: %s\n", b.String(), strings.Join(absent, ", "))
}

// KeyPaths are the dotted paths of all keys and sections in a text, after a prefix.
func KeyPaths(prefix string, text yaml.MapSlice) (paths []string) {
	for _, item := range text {
		path := prefix + fmt.Sprint(item.Key)
		paths = append(paths, path)
		if inner, ok := item.Value.(yaml.MapSlice); ok {
			paths = append(paths, KeyPaths(path+".", inner)...)
		}
	}
	return paths
}
