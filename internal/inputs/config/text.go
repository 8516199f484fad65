package config

import (
	"reflect"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

// textOf returns the canonical text of a spec, which stands for it in run folders, in a cluster's log and in
// hashes. Every version of dploda must write the same text for the same spec. It has
//
//   - the frozen keys (FrozenRunKeys, FrozenPretrainKeys) in their fixed order, even at their defaults, unless they are nil or empty with omitempty, and
//   - in alphabetical order, each other key whose value differs from its default.
//
// So adding a key to dploda changes the text of only those configs that use it. For the same reason a default
// must never change. Tuned values are filled in before a spec has a text (see WithTuned).
//
// defaults must have every optional section, with the default values of its keys.
func textOf(spec, defaults any, frozen map[string]string) yaml.MapSlice {
	return sectionText(reflect.ValueOf(spec), reflect.ValueOf(defaults), frozen, "")
}

func sectionText(spec, defaults reflect.Value, frozen map[string]string, path string) yaml.MapSlice {
	text := yaml.MapSlice{}
	known := strings.Fields(frozen[path])
	for _, f := range inOrder(spec.Type(), known) {
		key, options, _ := strings.Cut(f.Tag.Get("yaml"), ",")
		value, usual := spec.FieldByIndex(f.Index), defaults.FieldByIndex(f.Index)
		isFrozen, optional := slices.Contains(known, key), f.Type.Kind() == reflect.Pointer
		if optional && value.IsNil() {
			continue
		}
		if section(f.Type) != nil {
			inner := sectionText(reflect.Indirect(value), reflect.Indirect(usual), frozen, strings.TrimPrefix(path+"."+key, "."))
			if len(inner) > 0 || optional || isFrozen && options != "omitempty" {
				text = append(text, yaml.MapItem{Key: key, Value: inner})
			}
			continue
		}
		unsaid := reflect.DeepEqual(value.Interface(), usual.Interface())
		if isFrozen {
			unsaid = options == "omitempty" && isEmpty(value)
		}
		if !unsaid {
			text = append(text, yaml.MapItem{Key: key, Value: value.Interface()})
		}
	}
	return text
}

// inOrder returns a section's fields in the order of the canonical text: first those that known lists,
// then the others sorted by key.
func inOrder(t reflect.Type, known []string) []reflect.StructField {
	place := func(f reflect.StructField) int {
		if i := slices.Index(known, yamlName(f)); i >= 0 {
			return i
		}
		return len(known)
	}
	return slices.SortedFunc(fields(t), func(a, b reflect.StructField) int {
		if byPlace := place(a) - place(b); byPlace != 0 {
			return byPlace
		}
		return strings.Compare(yamlName(a), yamlName(b))
	})
}

// isEmpty reports whether omitempty leaves v out: a zero value, or a list without items.
func isEmpty(v reflect.Value) bool {
	return v.IsZero() || v.Kind() == reflect.Slice && v.Len() == 0
}
