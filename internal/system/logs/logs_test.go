package logs

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// token prints no secret and has one in an exported field.
type token struct{ Secret string }

func (token) Format(f fmt.State, _ rune) { fmt.Fprint(f, "a token") }

// id is text by its own word.
type id [2]byte

func (i id) MarshalText() ([]byte, error) { return fmt.Appendf(nil, "%x", i[:]), nil }

// TestBothFormatsSayTheSame: and nothing that a type keeps to itself.
func TestBothFormatsSayTheSame(t *testing.T) {
	var said [2]Line
	for i, f := range []Format{Text, JSON} {
		var b bytes.Buffer
		log := f.New(&b).With("worker", "w1")
		log.Warn(`a "line"`+"\nof two", "cause", fmt.Errorf("it broke: %w", errors.New("x=1")), "job", id{0xab, 1}, "token", token{"s3cret"},
			"count", 3, "took", 90*time.Second, "names", []string{"a", "b"}, "none", "", "ok", true)
		if strings.Contains(b.String(), "s3cret") || strings.Count(b.String(), "\n") != 1 {
			t.Errorf("%s: %s", f, &b)
		}
		var ok bool
		if said[i], ok = Parse(b.String()); !ok {
			t.Fatalf("%s is no line", &b)
		}
		if _, err := time.Parse(time.RFC3339Nano, said[i].Time); err != nil {
			t.Error(err)
		}
		said[i].Time = ""
	}
	want := Line{"", "WARN", "a \"line\"\nof two", `worker=w1 cause="it broke: x=1" job=ab01 token="a token" count=3 took=1m30s names="[a b]" none="" ok=true`}
	if diff := cmp.Diff([2]Line{want, want}, said); diff != "" {
		t.Error(diff)
	}
}

func TestWhatIsNoLine(t *testing.T) {
	for _, text := range []string{
		"", "dploda: a sentence", "time=now level=INFO msg=x", "{", "{}", `{"time":"2026-01-02T03:04:05Z"}`, `{"time":"now","level":"INFO","msg":"x"}`,
		`{"time":"2026-01-02T03:04:05Z","level":"INFO","msg":"x"`, `{"time":["2026-01-02T03:04:05Z"],"level":"INFO"}`,
	} {
		if l, ok := Parse(text); ok {
			t.Errorf("%q is %+v", text, l)
		}
	}
}

func TestFormatIsAFlag(t *testing.T) {
	var f Format
	if f.String() != "text" || f.Set("xml") == nil || f.Set("json") != nil || f != JSON {
		t.Error(f)
	}
}

func TestACoordinatorsHostNameIsNoToken(t *testing.T) {
	const address = "dploda-coordinator-1.dploda-coordinator:7400"
	got := Redact(address + " dploda-coordinator-1.abcdefghijklmnopqrstuvwxyz")
	if got != address+" dploda-coordinator-1.[redacted]" {
		t.Error(got)
	}
}
