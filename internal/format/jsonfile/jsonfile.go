// Package jsonfile encodes and decodes the JSON files that dploda writes. Packages on several floors share it,
// so that all files have one layout and one message for damage.
package jsonfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/dploda/dploda/internal/system/disk"
)

// Encode is v indented, with a final line break.
func Encode(v any) ([]byte, error) {
	content, err := json.MarshalIndent(v, "", "  ")
	return append(content, '\n'), err
}

// Write stores Encode of v at path, atomically.
func Write(path string, v any) error {
	content, err := Encode(v)
	if err != nil {
		return err
	}
	return disk.Write(path, content)
}

// Decode reads the content of the file at path into v; its error names the file.
func Decode(path string, content []byte, v any) error {
	if err := json.Unmarshal(content, v); err != nil {
		return fmt.Errorf("%s is damaged: %w", path, err)
	}
	return nil
}

// DecodeFormat is Decode of an object whose key "format" must be this version.
func DecodeFormat(path string, content []byte, version int, v any) error {
	var header struct{ Format int }
	if err := cmp.Or(Decode(path, content, v), Decode(path, content, &header)); err != nil || header.Format == version {
		return err
	}
	return fmt.Errorf("%s has format %d; this version reads format %d", path, header.Format, version)
}

// DecodeStrict reads the first value of content into v, and refuses keys that v lacks.
func DecodeStrict(content []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(content))
	d.DisallowUnknownFields()
	return d.Decode(v)
}
