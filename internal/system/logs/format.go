// Package logs is how processes write their logs, and reads a line back.
package logs

import (
	"encoding"
	"fmt"
	"io"
	"log/slog"
)

// Format is how a log is written. It is a flag's value; the zero value is Text.
type Format string

// The formats.
const (
	Text Format = "text" // key=value pairs
	JSON Format = "json" // an object a line
)

// String implements pflag.Value.
func (f Format) String() string {
	if f == "" {
		return string(Text)
	}
	return string(f)
}

// Type implements pflag.Value.
func (Format) Type() string { return "string" }

// Set implements pflag.Value.
func (f *Format) Set(s string) error {
	switch Format(s) {
	case Text, JSON:
		*f = Format(s)
		return nil
	}
	return fmt.Errorf("a log is written as %s or %s", Text, JSON)
}

// New returns a logger that writes to w.
func (f Format) New(w io.Writer) *slog.Logger {
	w = redacting{w}
	if f != JSON {
		return slog.New(slog.NewTextHandler(w, nil))
	}
	return slog.New(slog.NewJSONHandler(w, &slog.HandlerOptions{ReplaceAttr: asText}))
}

// asText makes JSON say what text says. Encoding a value would write all of its exported fields,
// also of types that print nothing secret.
func asText(_ []string, a slog.Attr) slog.Attr {
	switch v := a.Value; v.Kind() {
	case slog.KindDuration:
		return slog.String(a.Key, v.Duration().String())
	case slog.KindAny:
		switch x := v.Any().(type) {
		case error, *slog.Source:
		case encoding.TextMarshaler:
			if text, err := x.MarshalText(); err == nil {
				return slog.String(a.Key, string(text))
			}
		default:
			return slog.String(a.Key, fmt.Sprintf("%+v", x))
		}
	}
	return a
}
