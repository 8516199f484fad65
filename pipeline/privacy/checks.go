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
	"blank":        "fewer than half of the images are blank. No class consists almost entirely (over 90 %) of single-colour images",
	"nominal_size": "the true number of units is at least a quarter of the nominal number",
	"empty_class":  "every class has at least one image. If there are segmentation masks or boxes, every category of them occurs at least once",
	"unit_names":   "the labels do not look like people's names or ids: most label values are shared by several units",
	"grouping":     "if the owner grouped the images by person, the grouping looks right: some groups have several images, and none seems to mix different people",
	"people":       "the file names and metadata give no sign that one person appears in several units. The check can miss such a person",
	"copies":       "the images that the run used include at most a few duplicates",
	"masks":        "no segmentation masks seem to have been mistaken for images. If the images come with masks or boxes, those look plausible",
	"scouts":       "if there are DICOM files, at most a few of them are by-products of a scan, such as positioning images (scout views) or dose reports",
	"delta":        "the true number of units is less than 1/δ",
	"noise":        "at least half of the classes have enough units that training at this ε can learn something from them, by dploda's rule of thumb",
}

// alwaysProved is the same for the checks that every run passes.
var alwaysProved = map[string]string{
	"files":    "every file was usable, or else the owner had chosen to skip unusable files. No conflicts were found, such as one file that is listed under two people",
	"capacity": "the true number of units is not far above the nominal number",
	"overlap":  "as far as dploda's records show, no image was used under another privacy budget, and no person belongs to another cohort",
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
const checksText = `{{with .Checks}}## Not covered: the checks that the images passed

Before it starts, a run checks the images for common mistakes, and refuses to start if a check fails. These checks add no noise.
Since this run did start, you can infer the facts below, and **the guarantee does not cover them**. Each line begins with the name of its check.

{{range .Passed}}- {{.}}: {{sentence ($.Checks.Proves .)}}
{{end}}{{with .NotEnforced}}
The following checks were not enforced, so the images may have failed them: {{range $i, $name := .}}{{if $i}}, {{end}}{{$name}}{{end}}.
{{end}}
{{end}}`
