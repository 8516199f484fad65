package main

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/format/jsonfile"
)

const accuracyPointer = "/classifier_accuracy"

func readJSON(root fs.FS, name string, v any) error {
	content, err := fs.ReadFile(root, name)
	if err != nil {
		return err
	}
	return jsonfile.Decode(name, content, v)
}

// number returns the one at a JSON pointer in a report. A test run's is refused: its noise is predictable.
func number(root fs.FS, name, pointer string) (float64, error) {
	var value any
	if err := readJSON(root, name, &value); err != nil {
		return 0, err
	}
	if child(value, "test_mode") == true {
		return 0, fmt.Errorf("%s is of a test run", name)
	}
	for _, key := range strings.Split(pointer, "/")[1:] {
		value = child(value, key)
	}
	x, ok := value.(float64)
	if !ok {
		return 0, fmt.Errorf("%s has no number at %s", name, pointer)
	}
	return x, nil
}

// child is a member of an object or an element of an array, or nil.
func child(value any, key string) any {
	switch v := value.(type) {
	case map[string]any:
		return v[key]
	case []any:
		if i, err := strconv.Atoi(key); err == nil && i >= 0 && i < len(v) {
			return v[i]
		}
	}
	return nil
}
