package privacy

import (
	"maps"
	"slices"
)

// Checks names the checks before the first charge. They read the private images without noise.
type Checks struct {
	Passed      []string `json:"passed"`
	NotEnforced []string `json:"not_enforced"` // which could only warn the owner
	// TestImages says that the checks also read the owner's test set. It is false in a run without one.
	TestImages bool `json:"test_images,omitempty"`
}

// proved says what passing each check that a config can overrule proves of the images. Each line is true of all images
// that the check lets through. None depends on whether the owner was warned, which one unit may decide.
var proved = map[string]string{
	"blank":        "fewer than half of the images are blank. No class consists almost entirely (over 90 %) of single-colour training images",
	"nominal_size": "the true number of units is at least a quarter of the nominal number",
	"empty_class":  "every class has at least one image. If there are segmentation masks or boxes, every category of them occurs at least once",
	"unit_names":   "if the images are grouped, at most half of the classes that occur consist of a single unit. The same holds for the values of any further categorical label. The check does not read the names",
	"grouping":     "if the owner grouped the images, the grouping has none of the gross faults that dploda knows, such as ten images under an id like \"NA\". It may still be wrong, or leave every image on its own",
	"people":       "a search of file names, folders, tables, arrays and DICOM tags found none of the patterns that dploda knows for one person in several units. The search can miss such a person",
	"copies":       "in each split, fewer than 10 of the images, or fewer than 1 in 500, are exact copies of an image in another unit, and no image is in four units. Single-colour images do not count, nor do whole units that count once with data.copies: once. Fewer than 10, or fewer than 1 in 500, are named like flipped or rotated copies. Fewer than 10 units, or fewer than 1 in 20, were left out because their copies have other labels. If the score is parallel, fewer than 10 test images, or fewer than 1 for every 20 training images, are copies of training images; without data.copies: once, for every 500",
	"masks":        "at most 5 % of the files look like segmentation masks, or else under a fifth look like photographs or scans. Of the images that come with masks or boxes, at most half have mere specks, at most half are covered entirely, and not nearly all have them scattered over the top left quarter",
	"scouts":       "by-products of a DICOM scan, such as positioning images (scout views) or dose reports, are at most 5 % of the files or all of them, unless the owner chose which to leave out",
	"delta":        "the true number of units is less than 1/δ",
	"noise":        "where dploda has a rule of thumb for the run's method, that rule does not expect the noise to hide the median class. A joint run is judged by its nominal numbers alone",
}

// alwaysProved is the same for the checks that every run passes.
var alwaysProved = map[string]string{
	"files":    "every file was usable, or else the owner had chosen to skip unusable files. No conflicts were found, such as one file that is listed under two people, or copies with other labels that are to count once under replace-one",
	"capacity": "the units fit into the run's integer sums, which have room for a few times the nominal number, and often for 256 or more",
	"overlap":  "as far as dploda's records show, no image was used under another privacy budget, no person belongs to another cohort, and no earlier unit was merged or split. Under add-remove adjacency, this run and each earlier one leave out the same of their common images as conflicting copies, unless neither samples its batches",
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

const (
	checkPeople   = "people"
	checkCopies   = "copies"
	checkSpelling = "spelling"
)

// OwnersUnits says that the owner chose the units, and that they were not checked for being persons. The check for people then only warns of a person in several, and
// refuses nothing but names that are spelt in two ways.
func (c *Checks) OwnersUnits() {
	if i := slices.Index(c.Passed, checkPeople); i >= 0 {
		c.Passed[i], c.NotEnforced = checkSpelling, append(c.NotEnforced, checkPeople)
	}
}

// Proves says what passing a check proves.
func (*Checks) Proves(name string) string {
	if name == checkSpelling {
		return "where dploda compares the units' names, no two in one split differ only in capitals, spaces, punctuation or leading zeros"
	}
	return proved[name] + alwaysProved[name]
}

// checksText is a section of PRIVACY.md.
const checksText = `{{with .Checks}}## Not covered: the checks that the images passed

Before it starts, a run checks the images for common mistakes, and refuses to start if a check fails. These checks add no noise.
Since this run did start, you can infer the facts below, and **the guarantee does not cover them**. Each line begins with the name of its check.
{{if .TestImages}}The checks read both the training images and the owner's test set, and each limit holds for each of the two by itself{{else}}The checks read the training images, with any that were then held out of them, and no separate test set{{end}}. If the folder has several cohorts, most checks read all of them.

{{range .Passed}}- {{.}}: {{sentence ($.Checks.Proves .)}}
{{end}}{{with .NotEnforced}}
The following checks were not enforced, so the images may have failed them: {{range $i, $name := .}}{{if $i}}, {{end}}{{$name}}{{end}}.
{{if and $.UnitRule (ne $.UnitDeclared "person")}}Where the owner chooses units that need not be persons, signs that one person appears in several of them only cause a warning, and this statement never says whether there was one.
{{end}}{{end}}
{{end}}`
