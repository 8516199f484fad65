package reference

import (
	"encoding/json"
	"reflect"
	"regexp"
	"strings"
)

func (c configFile) schemaFile() string { return c.name + ".schema.json" }

type object = map[string]any

// schema is in draft 7, which editors know best. It holds keys, types and choices; dploda itself
// checks the rest.
func (c configFile) schema() ([]byte, error) {
	s := c.section("")
	s["$schema"], s["title"] = "http://json-schema.org/draft-07/schema#", c.title+" of dploda"
	text, err := json.MarshalIndent(s, "", "  ")
	return append(text, '\n'), err
}

func (c configFile) section(path string) object {
	properties := object{}
	for _, k := range c.children(path) {
		s := k.schema()
		if k.Section() != nil {
			s = c.section(k.Path)
			s["type"] = []string{"object", "null"} // a heading without keys
		}
		s["description"] = k.meaning
		if k.limits != "" {
			s["description"] = k.meaning + " (" + k.limits + ")"
		}
		properties[k.Path[strings.LastIndexByte(k.Path, '.')+1:]] = s
	}
	return object{"type": "object", "properties": properties, "additionalProperties": false}
}

var choices = regexp.MustCompile(`^([a-z0-9+_-]+, )*[a-z0-9+_-]+ or [a-z0-9+_-]+$`)

func (k key) schema() object {
	s := typeSchema(k.Field.Type)
	if k.Field.Type.Kind() == reflect.String && choices.MatchString(k.limits) {
		s["enum"] = strings.Split(strings.Replace(k.limits, " or ", ", ", 1), ", ")
	}
	if k.Section() == nil && !k.unset() {
		s["default"] = k.Value.Interface()
	}
	return s
}

func typeSchema(t reflect.Type) object {
	switch t.Kind() {
	case reflect.Bool:
		return object{"type": "boolean"}
	case reflect.Int, reflect.Uint64:
		return object{"type": "integer"}
	case reflect.Float64:
		return object{"type": "number"}
	case reflect.Array: // a size
		return object{"type": []string{"integer", "array"}, "items": typeSchema(t.Elem()), "minItems": t.Len(), "maxItems": t.Len()}
	case reflect.Struct: // an entry of a list
		properties := object{}
		for _, f := range reflect.VisibleFields(t) {
			name, _, _ := strings.Cut(f.Tag.Get("yaml"), ",")
			properties[name] = typeSchema(f.Type)
		}
		return object{"type": "object", "properties": properties, "additionalProperties": false}
	case reflect.Map:
		return object{"type": "object", "additionalProperties": typeSchema(t.Elem())}
	case reflect.Slice:
		return object{"type": "array", "items": typeSchema(t.Elem())}
	}
	return object{"type": []string{"string", "number", "boolean"}} // classes may be called 0 or true
}
