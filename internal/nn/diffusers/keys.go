package diffusers

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// A Reader takes the value of one key of a config.json. Its error follows the words "KEY is VALUE; ".
type Reader func(value json.RawMessage) error

// Keys maps each key that a network's config.json may have to its reader.
type Keys map[string]Reader

// averageKeys are what diffusers' EMAModel adds to the config of a network that holds a
// moving average: how it was taken, nothing of the network.
var averageKeys = []string{"decay", "inv_gamma", "min_decay", "optimization_step", "power", "update_after_step", "use_ema_warmup"}

// Read gives each key of the config.json of a class to its reader. Keys that begin with "_" are
// diffusers' own notes, and so are those of a moving average; any other key without a reader is an
// error. The error names all keys that are wrong.
func (k Keys) Read(content []byte, class string) error {
	given, err := parseObject(content)
	if err != nil {
		return err
	}
	if name, ok := given["_class_name"]; ok {
		if err := Fixed(class)(name); err != nil { // whose keys are others
			return wrongValue("_class_name", name, err)
		}
	}
	var wrong []error
	var unknown []string
	for _, key := range slices.Sorted(maps.Keys(given)) {
		switch read, ok := k[key]; {
		case strings.HasPrefix(key, "_") || slices.Contains(averageKeys, key):
		case !ok:
			unknown = append(unknown, strconv.Quote(key))
		default:
			if err := read(given[key]); err != nil {
				wrong = append(wrong, wrongValue(key, given[key], err))
			}
		}
	}
	switch len(unknown) {
	case 0:
	case 1:
		wrong = append(wrong, fmt.Errorf("the key %s is not one that dploda knows; remove it if the model does not need it", unknown[0]))
	default:
		wrong = append(wrong, fmt.Errorf("the keys %s are not ones that dploda knows; remove those that the model does not need", strings.Join(unknown, ", ")))
	}
	return errors.Join(wrong...)
}

// ClassOf returns the _class_name of a config.json, "" if it states none.
func ClassOf(content []byte) string {
	var c struct {
		Class string `json:"_class_name"`
	}
	_ = json.Unmarshal(content, &c) // Read says what is wrong with the file
	return c.Class
}

func parseObject(content []byte) (map[string]json.RawMessage, error) {
	dec := json.NewDecoder(bytes.NewReader(content))
	var keys map[string]json.RawMessage
	if err := dec.Decode(&keys); err != nil || keys == nil {
		return nil, errors.New("it is not a JSON object")
	}
	if _, err := dec.Token(); err != io.EOF {
		return nil, errors.New("it goes on after the JSON object")
	}
	return keys, nil
}

func wrongValue(key string, value json.RawMessage, err error) error {
	const most = 80
	quoted := string(value)
	if len(quoted) > most {
		quoted = strings.ToValidUTF8(quoted[:most], "") + "..."
	}
	return fmt.Errorf("%s is %s; %w", key, quoted, err)
}

// Fixed accepts certain values only: strings, booleans, float64 or nil.
func Fixed(allowed ...any) Reader {
	return func(value json.RawMessage) error {
		var v any
		if err := json.Unmarshal(value, &v); err != nil {
			return errors.New("that is not JSON")
		}
		var names []string
		for _, a := range allowed {
			if v == a {
				return nil
			}
			name, _ := json.Marshal(a)
			names = append(names, string(name))
		}
		return fmt.Errorf("dploda supports %s", strings.Join(names, " and "))
	}
}

// Into reads a value that is not null; want describes its type to people.
func Into[T any](dst *T, want string) Reader {
	return func(value json.RawMessage) error {
		var v T
		if isNull(value) || json.Unmarshal(value, &v) != nil {
			return fmt.Errorf("it must be %s", want)
		}
		*dst = v
		return nil
	}
}

// OrNull reads a positive number, or null as 0. Nullable is its inverse.
func OrNull(dst *int) Reader {
	return func(value json.RawMessage) error {
		if isNull(value) {
			*dst = 0
			return nil
		}
		var v int
		if json.Unmarshal(value, &v) != nil || v < 1 {
			return errors.New("it must be a positive whole number or null")
		}
		*dst = v
		return nil
	}
}

// Nullable is n as config.json has it: null for 0.
func Nullable(n int) any {
	if n == 0 {
		return nil
	}
	return n
}

// SampleSize reads a side, [height, width], or null, which leaves both as they are. Sides is its inverse.
func SampleSize(height, width *int) Reader {
	return func(value json.RawMessage) error {
		if isNull(value) {
			return nil
		}
		var sides []int
		if side := 0; json.Unmarshal(value, &side) == nil {
			sides = []int{side, side}
		} else if json.Unmarshal(value, &sides) != nil {
			sides = nil
		}
		if len(sides) != 2 || slices.Min(sides) < 1 {
			return errors.New("it must be a positive whole number or [height, width]")
		}
		*height, *width = sides[0], sides[1]
		return nil
	}
}

// Sides is the value of sample_size.
func Sides(height, width int) any {
	if height == width {
		return height
	}
	return []int{height, width}
}

// Dropout accepts a probability, and notes that it has no effect.
func Dropout(notes *[]string) Reader {
	return func(value json.RawMessage) error {
		var p float64
		if isNull(value) || json.Unmarshal(value, &p) != nil || !(p >= 0 && p < 1) {
			return errors.New("it must be a number from 0 to below 1")
		}
		if p > 0 {
			*notes = append(*notes, fmt.Sprintf("dropout %g is not applied: dploda trains and samples without dropout", p))
		}
		return nil
	}
}

// Within checks that the values of a key lie from least to most.
func Within(key string, least, most int, values ...int) error {
	for _, v := range values {
		if v < least || v > most {
			return fmt.Errorf("%s has %d; dploda supports %d to %d", key, v, least, most)
		}
	}
	return nil
}

// OneOf reads one of the values that Fixed would accept, as its index.
func OneOf(dst *int, allowed ...any) Reader {
	return func(value json.RawMessage) error {
		*dst = max(0, slices.IndexFunc(allowed, func(a any) bool { return Fixed(a)(value) == nil }))
		return Fixed(allowed...)(value)
	}
}

// Switch reads one of two values, as false and true.
func Switch(dst *bool, off, on any) Reader {
	return func(value json.RawMessage) error {
		*dst = Fixed(on)(value) == nil
		return Fixed(off, on)(value)
	}
}

func isNull(value json.RawMessage) bool { return string(bytes.TrimSpace(value)) == "null" }
