package config

import (
	"slices"
	"strings"
	"testing"
)

// TestResolvedAndUnsaidNameEveryKeyOnce, as init promises of --dry-run.
func TestResolvedAndUnsaidNameEveryKeyOnce(t *testing.T) {
	r, err := ParseRun("run.yaml", []byte("data: {kind: drawn-private, public: true}\nscore: {}\nadapter: {base_classes: true}\n"), nil)
	if err != nil {
		t.Fatal(err)
	}
	said, unsaid := KeyPaths("", r.text(sameRun)), r.Unsaid()
	_, absent, _ := strings.Cut(unsaid, "left out: ")
	all, _, _ := Defaults()
	for _, k := range Keys(all) {
		leftOut := slices.ContainsFunc(strings.Split(strings.TrimSpace(absent), ", "), func(section string) bool { return strings.HasPrefix(k.Path, section+".") })
		named := 0
		for _, there := range []bool{slices.Contains(said, k.Path), strings.Contains(unsaid, "#   "+k.Path+": "), leftOut} {
			if there {
				named++
			}
		}
		want := 1
		if section, _, _ := strings.Cut(k.Path, "."); slices.Contains(supersededKeys, section) {
			want = 0 // a new run refuses it
		}
		if k.Section() == nil && named != want {
			t.Errorf("%s is named %d times", k.Path, named)
		}
	}
	if again, err := ParseRun("run.yaml", append(r.Resolved(), unsaid...), nil); err != nil || again.Hash() != r.Hash() || !strings.Contains(unsaid, "#   data_share: 1\n") {
		t.Errorf("%v\n%s", err, unsaid)
	}
}
