package config

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
)

const typed = `name: pets # Süd
data:
  kind: folder
  folder: pictures
  class_names: [cat, dog]
  nominal_size: 1000
privacy:
  domain: pets
  epsilon: 2.5
evaluate: {augment: true}
`

// TestHabitsThatDoNoHarm: the same config as editors save it and as people write values.
func TestHabitsThatDoNoHarm(t *testing.T) {
	want := mustParse(t, typed, nil)
	utf16le := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(typed)) {
		utf16le = append(utf16le, byte(unit), byte(unit>>8))
	}
	utf16be := []byte{0xfe, 0xff}
	for _, unit := range utf16.Encode([]rune(typed)) {
		utf16be = append(utf16be, byte(unit>>8), byte(unit))
	}
	for name, content := range map[string]string{
		"byte order mark":          "\ufeff" + typed,
		"UTF-16 of Windows":        string(utf16le),
		"UTF-16, big end first":    string(utf16be),
		"lines of Windows":         strings.ReplaceAll(typed, "\n", "\r\n"),
		"lines of old Macs":        strings.ReplaceAll(typed, "\n", "\r"),
		"tabs on empty lines":      strings.ReplaceAll(typed, "privacy:", "\t\n  \t# the budget\nprivacy:"),
		"tabs behind colons":       strings.ReplaceAll(typed, ": ", ":\t"),
		"quoted numbers":           strings.NewReplacer("1000", `"1000"`, "2.5", `'2.5'`).Replace(typed),
		"quoted truth":             strings.Replace(typed, "true", `"true"`, 1),
		"yes":                      strings.Replace(typed, "true", "yes", 1),
		"On":                       strings.Replace(typed, "true", "On", 1),
		"capital words":            strings.Replace(typed, "kind: folder", "kind: Folder", 1),
		"typographic quotations":   strings.Replace(typed, "kind: folder", "kind: “folder”", 1),
		"a list as far as its key": strings.Replace(typed, "class_names: [cat, dog]", "class_names:\n  - cat\n  - dog", 1),
	} {
		got, err := ParseRun("config.yaml", []byte(content), nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if diff := cmp.Diff(want, got, valuesOnly); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
	for _, grey := range []string{"gray", "Grey", "greyscale", "Grayscale"} {
		spec := mustParse(t, strings.Replace(typed, "nominal_size", "transform: {channels: "+grey+"}\n  nominal_size", 1), nil)
		if got := spec.Data.Transform.Channels; got != "grey" {
			t.Errorf("%s is %s", grey, got)
		}
	}
}

// TestTextIsTakenAsWritten: names of classes and folders look like anything.
func TestTextIsTakenAsWritten(t *testing.T) {
	for _, name := range []string{"001", "1.0", "1e3", "0x1F", "1_000", "true", "No", "yes", ".5", "2024-01-01", `C:\new`, `'C:\new'`, `"a\\b\"\u00e9\x41"`} {
		spec := mustParse(t, strings.NewReplacer("pictures", name, "cat, dog", "cat, "+name).Replace(typed), nil)
		want := strings.Trim(name, "'")
		if strings.HasPrefix(name, `"`) {
			want = `a\b"éA`
		}
		if spec.Data.Folder != want || spec.Data.ClassNames[1] != want {
			t.Errorf("%s became %q and %q", name, spec.Data.Folder, spec.Data.ClassNames)
		}
		again := mustParse(t, string(spec.Resolved()), nil)
		if diff := cmp.Diff(spec, again, valuesOnly); diff != "" {
			t.Errorf("%s, from the resolved config: %s", name, diff)
		}
	}
}

// TestEnvironmentIsReadAsAFile: with the same habits and refusals, but for a text, which
// needs no quotation marks there.
func TestEnvironmentIsReadAsAFile(t *testing.T) {
	spec := mustParse(t, typed, environment(map[string]string{
		"DPLODA_DATA_FOLDER": `C:\study #3: new`, "DPLODA_DATA_UNITS": `"units.csv"`, "DPLODA_EVALUATE_AUGMENT": "no", "DPLODA_NAME": "007", "DPLODA_DATA_TRANSFORM_CHANNELS": "", "DPLODA_SEED": "",
	}))
	if got := fmt.Sprint(spec.Data.Folder, spec.Data.Units, spec.Evaluate.Augment, spec.Name, spec.Data.Transform.Channels, spec.Seed); got != `C:\study #3: newunits.csvfalse0071` {
		t.Error(got)
	}
	for variable, c := range map[string]struct{ value, want string }{
		"DPLODA_DATA_NOMINAL_SIZE": {"0400", "data.nominal_size: YAML reads 0400 as the octal number 256; write 400, or 256 if you mean that"},
		"DPLODA_PRIVACY_EPSILON":   {"2,5", `privacy.epsilon must be a number, not "2,5": write it like 0.5 or 1e-5`},
		"DPLODA_FINETUNE_STEPS":    {"1.5", `finetune.steps must be a whole number, not "1.5": write digits alone, with no zero in front`},
		"DPLODA_WORKERS_COUNT":     {"[", `workers.count must be a whole number, not "["`},
	} {
		_, err := ParseRun("config.yaml", []byte(typed), environment(map[string]string{variable: c.value}))
		if want := "the environment's " + variable + ": " + c.want; err == nil || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// TestManyTextsOnALine take no longer than on lines of their own.
func TestManyTextsOnALine(t *testing.T) {
	var names []string
	for i := range 30_000 {
		names = append(names, fmt.Sprintf(`"a\\%d"`, i))
	}
	spec := mustParse(t, strings.Replace(typed, "cat, dog", strings.Join(names, ", "), 1), nil)
	if got := spec.Data.ClassNames; len(got) != len(names) || got[7] != `a\7` {
		t.Errorf("%d names, such as %s", len(got), got[7])
	}
}
