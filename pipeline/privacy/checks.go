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
	"blank":        "fewer than half of the images are blank, and in no class are more than 90 % of the images one flat shade",
	"nominal_size": "the true number of units is at least a quarter of the nominal number",
	"empty_class":  "every declared class, and every category of mask or box, has an image",
	"unit_names":   "most classes, and most values of each label, occur in more than one unit, so their names are unlikely to be people's names or ids",
	"grouping":     "if the owner grouped the images into units, such as patients, then some unit has several images, and no unit seems to mix different people",
	"people":       "no file name, folder, table or DICOM tag shows that one person appears in several units",
	"copies":       "at most a few images are copies of another image and still count as separate images",
	"masks":        "segmentation masks do not seem to be mixed in with the images, and any masks or boxes given as labels are plausible",
	"scouts":       "few DICOM files are scout views (localisers) or dose report pages",
	"delta":        "the true number of units is less than 1/δ",
	"noise":        "at least half of the classes have enough units to be learned despite the noise",
}

// alwaysProved is the same for the checks that every run passes.
var alwaysProved = map[string]string{
	"files":    "every file was either usable or left out as the config says, and the files or table rows of one unit do not conflict with those of another",
	"capacity": "the true number of units is not far above the nominal number",
	"overlap":  "no image is already under another data domain's budget, and no image or unit name (such as a patient id) belongs to another cohort, that is, to an earlier or later batch of units with its own budget",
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

The run could begin only because the images passed the checks below, which add no noise. **ε does not cover the facts that this reveals:**

{{range .Passed}}- {{.}}: {{$.Checks.Proves .}}
{{end}}{{with .NotEnforced}}
These checks could only warn the owner, so the images may have failed them: {{range $i, $name := .}}{{if $i}}, {{end}}{{$name}}{{end}}.
{{end}}
{{end}}`
