package config

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/goccy/go-yaml"
)

// Override is a key whose value comes from elsewhere than the file.
type Override struct {
	Key    string
	Source string // an environment variable or a flag
	Value  string // as YAML
	Was    string // the file's value or the default; "" where the override adds the key's section
}

func (o Override) String() string {
	was := "in place of " + o.Was
	if o.Was == "" {
		was = "which adds its section to the config"
	}
	return fmt.Sprintf("override: %s is %s, set by %s, %s", o.Key, o.Value, o.Source, was)
}

// Variable is the environment variable that sets a key.
func Variable(key string) string {
	return "DPLODA_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}

// applyEnvironment sets the keys that the environment names.
func applyEnvironment[T any](s *T, env Lookup) (overrides []Override, err error) {
	if env == nil {
		return nil, nil
	}
	for _, k := range Keys(new(withSections(*new(T)))) {
		key := k.Path
		text, ok := env(Variable(key))
		if !ok || k.Section() != nil {
			continue
		}
		field, added := find(reflect.ValueOf(s).Elem(), key)
		o := Override{Key: key, Source: Variable(key)}
		if !added {
			o.Was = inline(field.Interface())
		}
		if err := setValue(key, text, field); err != nil {
			return nil, fmt.Errorf("the environment's %s: %w", o.Source, err)
		}
		if o.Value = inline(field.Interface()); text != "" || o.Value != o.Was {
			overrides = append(overrides, o)
		}
	}
	return overrides, nil
}

// inline is a value as YAML on one line.
func inline(value any) string {
	b, err := yaml.MarshalWithOptions(value, yaml.Flow(true))
	if err != nil {
		panic(err) // plain values always encode
	}
	text := strings.TrimSpace(string(b))
	if v := reflect.ValueOf(value); v.Kind() == reflect.Float64 {
		return fmt.Sprint(v.Float())
	}
	return text
}
