package main

import (
	"fmt"
	"image"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/data/testfiles"
)

// writeNoise writes an image of random pixels, which depend on the seed alone.
func writeNoise(t *testing.T, path string, seed int) {
	t.Helper()
	m, random := image.NewGray(image.Rect(0, 0, 8, 8)), rand.New(rand.NewPCG(1, uint64(seed)))
	for i := range m.Pix {
		m.Pix[i] = uint8(random.IntN(256))
	}
	b := testfiles.PNG(t, m)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestDangersStopAHandWrittenConfig: each is refused before the ledger knows the run, with its flag, and without a
// private name on a standard error that may be saved.
func TestDangersStopAHandWrittenConfig(t *testing.T) {
	t.Parallel()
	numbered := func(i int) string { return fmt.Sprint("secret", i) }
	for check, c := range map[string]struct {
		name          func(i int) string
		distinct      int // images, of 80
		data, privacy string
		flag, ofInit  string
	}{
		"people": {
			name:     func(i int) string { return fmt.Sprintf("secret_patient%d_slice%d", i/16*2+i%2, i) },
			distinct: 80, data: "nominal_size: 80, skip_checks: [noise]",
			flag: "--unit-pattern", ofInit: "--unit-pattern '*patientUNIT_*'",
		},
		// Each copy has the other class, so that none can count once.
		"copies": {name: numbered, distinct: 69, data: "nominal_size: 80, skip_checks: [noise]", flag: "--units", ofInit: "--units"},
		"grouping": {
			name: func(i int) string {
				if i < 16 {
					return fmt.Sprint("secret_", i)
				}
				return fmt.Sprintf("%d_%d", 1100+i/4, i%4)
			},
			distinct: 80, data: `nominal_size: 20, unit_pattern: "UNIT_*", skip_checks: [noise]`, flag: "--units",
		},
		"delta": {name: numbered, distinct: 80, data: "nominal_size: 30, skip_checks: [noise]", privacy: "delta: 0.0125", flag: "--delta"},
		"noise": {name: numbered, distinct: 80, data: "nominal_size: 80", privacy: "epsilon: 0.5", flag: "--epsilon"},
	} {
		t.Run(check, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			images, config, state := filepath.Join(dir, "images"), filepath.Join(dir, "run.yaml"), filepath.Join(dir, "state")
			for i := range 80 {
				writeNoise(t, filepath.Join(images, string("ab"[i%2]), c.name(i)+".png"), i%c.distinct)
			}
			text := fmt.Sprintf("data: {kind: folder, folder: images, class_names: [a, b], %s}\nprivacy:\n  domain: d\n  %s\n"+
				"direct: {image: [1, 8, 8]}\nfinetune: {batch: 8, steps: 2}\nscore: {held_out: 0.3}\n", c.data, c.privacy)
			if check == "noise" {
				text = strings.Replace(text, "held_out: 0.3", "held_out: 0.3, epsilon: 0.1", 1)
			}
			if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			code, _, stderr := run(t, "run", config, "--state", state, "--out", filepath.Join(dir, "out"))
			_, flags, _ := strings.Cut(stderr, "As flags of 'dploda init': ")
			if code != exitFailed || !strings.Contains(flags, c.flag) || !strings.Contains(flags, "--skip-checks "+check) ||
				strings.Contains(stderr, "secret") || exists(dir, "out", "private", "identity.json") {
				t.Errorf("exit code %d\n%s", code, stderr)
			}
			if c.ofInit == "" {
				return
			}
			draft := []string{"init", images, "--nominal-size", "80", "--out", filepath.Join(dir, "drafted.yaml")}
			code, _, stderr = run(t, draft...)
			if code == exitOK || !strings.Contains(stderr, "As flags: "+c.ofInit) || exists(dir, "drafted.yaml") {
				t.Errorf("init: exit code %d\n%s", code, stderr)
			}
			code, stdout, stderr := run(t, append(draft, "--skip-checks", check)...)
			if code != exitOK || check == "people" && !strings.Contains(stdout, "As flags: "+c.ofInit) {
				t.Errorf("init, overruled: exit code %d\n%s%s", code, stdout, stderr)
			}
		})
	}
}

// TestProblemsNameFlagsThatExist covers every key that the source gives to a problem.
func TestProblemsNameFlagsThatExist(t *testing.T) {
	t.Parallel()
	keys := regexp.MustCompile(`(?m)(?:problem\.Keys\(|\{Key: )"((?:data|privacy)\.[a-z_.]+)"(?:, "(\w+\.[a-z_.]+)")?`)
	draft, _, _ := newRoot().Find([]string{"init"})
	found := 0
	for _, folder := range []string{"dataset", "internal/data/survey", "internal/run/setup/preflight"} {
		files, _ := filepath.Glob(filepath.Join("..", "..", folder, "*.go"))
		for _, file := range files {
			for _, m := range keys.FindAllStringSubmatch(string(read(t, file)), -1) {
				for _, key := range m[1:] {
					if found++; key != "" && draft.Flag(flagFor(key)) == nil {
						t.Errorf("%s: init has no --%s for %s", file, flagFor(key), key)
					}
				}
			}
		}
	}
	options := regexp.MustCompile(`", "([a-z_]+)`) // after the summary
	for line := range strings.Lines(string(read(t, "../../internal/data/problem/kinds.go"))) {
		for _, m := range options.FindAllStringSubmatch(line, -1) {
			if found++; draft.Flag(flagFor(m[1])) == nil && m[1] != "unusable" && m[1] != "upright" { // which only a config has
				t.Errorf("init has no --%s for %s", flagFor(m[1]), line)
			}
		}
	}
	if found < 140 {
		t.Errorf("%d keys were found: the test sees little", found)
	}
}
