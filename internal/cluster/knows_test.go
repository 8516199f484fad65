package cluster

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/jobs"
)

// Texts of the first release hold nothing that came after it, and a key that came after it is
// named, with the section that it opens.
func TestNeedsOfConfigs(t *testing.T) {
	files, err := filepath.Glob("../config/testdata/released/*.txt")
	if err != nil || len(files) < 4 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text, _, _ := strings.Cut(string(content), "\n---") // what follows is the part for others
		kind, of := jobs.Run, "a run's"
		if strings.HasPrefix(filepath.Base(file), "pretrain") {
			kind, of = jobs.Pretrain, "a pre-training's"
		}
		if needs, err := needsOf(jobs.Submit{Kind: kind, Config: text}); err != nil || needs != nil {
			t.Errorf("%s needs %v, %v", file, needs, err)
		}
		later := strings.Replace(text, "\ndata:\n", "\ndata:\n  rotate: 3\n", 1) + "\nteacher:\n  rounds: 3\n"
		want := []string{"the key data.rotate of " + of + " config", "the key teacher of " + of + " config", "the key teacher.rounds of " + of + " config"}
		if needs, err := needsOf(jobs.Submit{Kind: kind, Config: later}); err != nil || !slices.Equal(needs, want) {
			t.Errorf("%s with later keys needs %q, %v", file, needs, err)
		}
	}
}

// A key of the first release may have more values since.
func TestNeedsOfValues(t *testing.T) {
	for text, want := range map[string][]string{
		"data: {kind: npz, images: [x.npy], labels: [y.npy]}": {npzLabels},
		"data: {kind: npz, images: [x.npz]}":                  nil,
		"data: {kind: idx, images: [x], labels: [y]}":         nil,
	} {
		if needs, err := needsOf(jobs.Submit{Kind: jobs.Run, Config: text}); err != nil || !slices.Equal(needs, want) {
			t.Errorf("%s needs %q, %v", text, needs, err)
		}
	}
	for _, what := range append(fileNeeds([]string{"encoder.safetensors", "public.safetensors"}), npzLabels, otherKinds, coordinator.BothModes) {
		if !slices.Contains(thisProgram().Knows, what) {
			t.Errorf("this version does not say that it knows %s", what)
		}
	}
}

// What this program's configs may say it also tells the others.
func TestThisReleaseKnowsItsKeys(t *testing.T) {
	type later struct {
		Teacher *struct {
			Rounds int `yaml:"rounds"`
		} `yaml:"teacher,omitempty"`
		Name string `yaml:"name"`
	}
	keys := keysOf("", reflect.TypeFor[later]())
	if got := keyNeeds(jobs.Run, keys); !slices.Equal(got, []string{"the key teacher of a run's config", "the key teacher.rounds of a run's config"}) {
		t.Errorf("it knows %q", got)
	}
}
