package privacy

import (
	"maps"
	"slices"
)

// Checks names the checks before the first charge. They read the private images without noise.
type Checks struct {
	Passed      []string `json:"passed"`
	NotEnforced []string `json:"not_enforced"` // which could only warn the owner
}

// proved says what passing each check that a config can overrule proves of the images.
var proved = map[string]string{
	"blank":        "fewer than half of the images are blank, and no class is blank nearly throughout",
	"nominal_size": "there are at least a quarter of the nominal units",
	"empty_class":  "each class and category has an image",
	"unit_names":   "most classes, and most values of a label, hold more than one unit",
	"grouping":     "declared units join some images, and none seems to hold strangers",
	"people":       "no names, folders, tables or DICOM tags show one person in several units",
	"copies":       "at most a few images are copies that count on their own",
	"masks":        "few images look like masks, and any regions are plausible",
	"scouts":       "few DICOM files are scouts or dose pages",
	"delta":        "there are fewer than 1/δ units",
	"noise":        "half of the classes are large enough for the noise",
}

// alwaysProved is the same for the checks that every run passes.
var alwaysProved = map[string]string{
	"files":    "each file could be used or was left out as configured, and no two units' files or rows conflict",
	"capacity": "there are not far more units than the nominal number",
	"overlap":  "no image belongs to another data domain, and no image or unit's name to another cohort",
}

// NewChecks returns the Checks of a run that enforced some of those that a config can overrule.
func NewChecks(enforced []string) *Checks {
	c := &Checks{Passed: slices.Sorted(maps.Keys(alwaysProved)), NotEnforced: []string{}}
	for _, name := range slices.Sorted(maps.Keys(proved)) {
		if slices.Contains(enforced, name) {
			c.Passed = append(c.Passed, name)
		} else {
			c.NotEnforced = append(c.NotEnforced, name)
		}
	}
	return c
}

// Proves says what passing a check proves.
func (*Checks) Proves(name string) string { return proved[name] + alwaysProved[name] }

// checksText is a section of PRIVACY.md.
const checksText = `{{with .Checks}}## Checks passed, and outside ε

The run began because the images passed these checks, which add no noise. **ε does not cover the facts that this reveals:**

{{range .Passed}}- {{.}}: {{$.Checks.Proves .}}
{{end}}{{with .NotEnforced}}
These checks could only warn the owner, so the images may have failed them: {{range $i, $name := .}}{{if $i}}, {{end}}{{$name}}{{end}}.
{{end}}
{{end}}`
