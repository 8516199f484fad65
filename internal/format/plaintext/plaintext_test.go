package plaintext

import "testing"

func TestDecodeGuessesNothing(t *testing.T) {
	for content, want := range map[string]error{
		"aü": nil, "\ufeffaü": nil, "\xff\xfea\x00\xfc\x00": nil, "\xfe\xff\x00a\x00\xfc": nil,
		"a\xfc": ErrEncoding, "\ufeffa\xfc": ErrEncoding, "a\x00b\x00": ErrEncoding, "\x00a\x00b": ErrEncoding,
		"\xff\xfe\x00\x00a\x00\x00\x00": ErrEncoding, // UTF-32
	} {
		if text, err := Decode([]byte(content)); err != want || err == nil && string(text) != "aü" {
			t.Errorf("%q gives %q, %v", content, text, err)
		}
	}
}
