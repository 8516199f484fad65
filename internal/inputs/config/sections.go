package config

import "reflect"

// sectionDefaults returns the defaults of each optional section whose defaults are not all zero.
func sectionDefaults() []any {
	return append(supersededDefaults(),
		DefaultMixture(), DefaultGuide(), DefaultRegions(), DefaultDirect(), DefaultScore(), DefaultLabelStatistics(), DefaultAutoencoder())
}

// newSection returns a pointer of type t to a section with its defaults, and whether sectionDefaults lists that
// section.
func newSection(t reflect.Type) (section reflect.Value, listed bool) {
	for _, s := range sectionDefaults() {
		if reflect.TypeOf(s) == t {
			return reflect.ValueOf(s), true
		}
	}
	return reflect.New(t.Elem()), false
}

// withSections returns a spec's defaults with every optional section present.
func withSections[T any](spec T) T {
	addSections(reflect.ValueOf(&spec).Elem())
	return spec
}

func addSections(v reflect.Value) {
	for f := range fields(v.Type()) {
		field := v.FieldByIndex(f.Index)
		if section(f.Type) == nil {
			continue
		}
		if f.Type.Kind() == reflect.Pointer {
			s, _ := newSection(f.Type)
			field.Set(s)
		}
		addSections(reflect.Indirect(field))
	}
}
