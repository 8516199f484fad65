// Package plaintext decodes the text files that users bring: configs, tables, lists and annotations. Their readers
// lie on three floors, and share this package so that all accept the same encodings.
package plaintext

import (
	"bytes"
	"errors"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrEncoding continues a sentence that begins with a file's name.
var ErrEncoding = errors.New("is not text in UTF-8, and has no mark of another encoding: save it with the encoding UTF-8")

// Decode returns a file's text in UTF-8, without a byte order mark. The file is UTF-8 unless a mark says UTF-16:
// nothing is guessed. With ErrEncoding it returns the bytes undecoded.
func Decode(content []byte) ([]byte, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), content)
	if err != nil || !utf8.Valid(text) || bytes.IndexByte(text, 0) >= 0 { // unmarked UTF-16 is valid UTF-8 with zeros
		return text, ErrEncoding
	}
	return text, nil
}
