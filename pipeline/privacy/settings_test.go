package privacy

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestDeclaredSettingsAreOutsideEpsilon(t *testing.T) {
	t.Parallel()
	path, _, s := statedLedger(t)
	s.Settings = &Settings{ClassNames: []string{"benign", "a\n# b"}, Channels: 1, Height: 24, Width: 32, Window: "0..4095"}
	text, err := s.Markdown()
	for _, want := range []string{"## Not covered: the public settings", `    classes:    "benign", "a\n# b"`, "grey", "24x32", "0..4095", "apart from the exceptions below"} {
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("no %q (%v) in\n%s", want, err, text)
		}
	}
	content, err := s.JSON()
	save(t, filepath.Dir(path), "privacy.json", content, err)
	if v, err := Verify(path, ""); err != nil || !slices.Contains(v.Unchecked, "settings_declared_public") {
		t.Errorf("%+v, %v", v, err)
	}
}
