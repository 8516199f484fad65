package problem

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

func TestKindsOutliveWrappingAndHoldNothingPrivate(t *testing.T) {
	refusal := List{{Check: "people", Cause: "cause", Evidence: "secret", Remedy: "remedy", Settings: []Setting{{"data.units", "secret"}}}}
	err := fmt.Errorf("secret: %w", errors.Join(
		Damaged.Default(NoRow.New("secret")), Damaged.Default(fmt.Errorf("secret: %w", fs.ErrNotExist)), NoRow.New("another secret"), Aside.New("secret"), refusal))
	want := fmt.Sprint([]Kind{NoRow, Damaged, {Summary: "cause: remedy", Settings: "data.units", Check: "people"}})
	redacted := Redact(err)
	for _, e := range []error{err, redacted} {
		if got := fmt.Sprint(KindsOf(e)); got != want {
			t.Errorf("kinds %s, not %s", got, want)
		}
	}
	if !errors.Is(err, fs.ErrNotExist) || errors.Is(redacted, fs.ErrNotExist) || strings.Contains(redacted.Error(), "secret") {
		t.Errorf("%v\nis redacted to %v", err, redacted)
	}
}
