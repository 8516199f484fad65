package reference

import (
	"errors"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/inputs/config"
)

// example is a valid config, in which one value at a time is made impossible.
type example struct {
	keys     []config.Key
	validate func() error
}

// valid returns an example for each of the texts that parse accepts.
func valid[S interface{ Validate() error }](texts [][]byte, parse func(string, []byte, config.Lookup) (S, error)) (all []example) {
	for _, text := range texts {
		if spec, err := parse("", text, nil); err == nil {
			all = append(all, example{config.Keys(spec), spec.Validate})
		}
	}
	return all
}

var (
	// given are the parts of a refusal that quote the config at hand.
	given = regexp.MustCompile(`, (not|unlike) .*| \([0-9.e+-]+\)`)
	verb  = regexp.MustCompile(`^must (be|lie) `)
)

// limits is what validation demands of a key; "" if nothing, or if that differs between examples.
func limits(k config.Key, examples []example) string {
	var found []string
	for _, e := range examples {
		if i := slices.IndexFunc(e.keys, func(o config.Key) bool { return o.Path == k.Path }); i >= 0 {
			found = append(found, e.demands(e.keys[i])...)
		}
	}
	if found = slices.Compact(found); len(found) != 1 {
		return ""
	}
	if strings.HasPrefix(found[0], "must be given") {
		return "must be given"
	}
	return verb.ReplaceAllString(found[0], "")
}

// demands is the refusal of the first impossible value that gets one.
func (e example) demands(k config.Key) []string {
	was := reflect.ValueOf(k.Value.Interface())
	defer k.Value.Set(was)
	for _, value := range impossible(k.Field.Type) {
		k.Value.Set(value)
		var refusal *config.ValueError
		if errors.As(e.validate(), &refusal) && refusal.Key == k.Path && strings.HasPrefix(refusal.Problem, "must ") {
			return []string{given.ReplaceAllString(refusal.Problem, "")}
		}
	}
	return nil
}

func impossible(t reflect.Type) (values []reflect.Value) {
	switch t.Kind() {
	case reflect.Int, reflect.Float64:
		return []reflect.Value{reflect.ValueOf(-1).Convert(t), reflect.ValueOf(1 << 30).Convert(t)}
	case reflect.String:
		return []reflect.Value{reflect.ValueOf("?").Convert(t)}
	case reflect.Slice:
		for _, element := range impossible(t.Elem()) {
			values = append(values, reflect.Append(reflect.Zero(t), element))
		}
	}
	return values
}
