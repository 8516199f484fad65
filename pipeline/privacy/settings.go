package privacy

// Settings are the parts of a config that describe the images and show in a run's results. The
// owner declares them public: they get no noise, and ε does not cover them.
type Settings struct {
	// These five are the owner's own words: what the run is for, who answers for it and how to reach them, the images'
	// licence, and how to withdraw.
	About      string `json:"about,omitempty"`
	Owner      string `json:"owner,omitempty"`
	Contact    string `json:"contact,omitempty"`
	Licence    string `json:"licence,omitempty"`
	Withdrawal string `json:"withdrawal,omitempty"`

	ClassNames []string `json:"class_names"`
	// Prompts are those of the classes, on a text-to-image base.
	Prompts  []string `json:"prompts,omitempty"`
	Channels int      `json:"channels"`
	Height   int      `json:"height"`
	Width    int      `json:"width"`
	// ClassLabel and Labels are of a run with several labels: the name of the classes' column, and the other columns.
	ClassLabel string  `json:"class_label,omitempty"`
	Labels     []Label `json:"labels,omitempty"`
	// RegionKinds are of a run with masks or, if RegionBoxes, with boxes.
	RegionKinds []string `json:"region_kinds,omitempty"`
	RegionBoxes bool     `json:"region_boxes,omitempty"`
	// Cohort is the one of the data domain that the run read. It is 0 for public images, and may be in a stored statement.
	Cohort int `json:"cohort,omitempty"`
	// Sequences are those of a scan that the channels hold, and Series the kinds of DICOM series that were read.
	Sequences []string `json:"sequences,omitempty"`
	Series    []string `json:"series,omitempty"`
	// The others are keys of data.transform.
	Window      string `json:"window,omitempty"`
	Photometric string `json:"photometric,omitempty"`
	Background  string `json:"background,omitempty"`
	Resize      []int  `json:"resize,omitempty"`
	Crop        []int  `json:"crop,omitempty"`
	CropMargins string `json:"crop_margins,omitempty"`
}

// A Label is a column of the owner's table, as the synthetic images' table repeats it.
type Label struct {
	Name   string   `json:"name"`
	Kind   string   `json:"kind"`
	Values []string `json:"values"` // or a list's items, or the bins
	// Separator and None are of a list: what stands between its items, and the cell without any.
	Separator string `json:"separator,omitempty"`
	None      string `json:"none,omitempty"`
}

// settingsText is a section of PRIVACY.md. In its code block, no name can be taken for markup.
const settingsText = `{{define "names"}}{{range $i, $name := .}}{{if $i}}, {{end}}{{printf "%q" $name}}{{end}}{{end -}}
{{with .Settings}}## Not covered: the public settings

The owner of the images declared the settings below to be public. The owner may have chosen them by looking at the images
and their labels. No noise was added to these settings, so **the guarantee does not cover what they reveal**.

{{with .About}}    about:      {{printf "%q" .}}
{{end}}{{with .Owner}}    owner:      {{printf "%q" .}}
{{end}}{{with .Contact}}    contact:    {{printf "%q" .}}
{{end}}{{with .Licence}}    licence:    {{printf "%q" .}}
{{end}}{{with .Withdrawal}}    withdrawal: {{printf "%q" .}}
{{end}}    classes:    {{template "names" .ClassNames}}{{with .ClassLabel}} (the label {{printf "%q" .}}){{end}}
{{with .Prompts}}    prompts:    {{template "names" .}}
{{end}}{{range .Labels}}    label:      {{printf "%q" .Name}} ({{.Kind}}): {{template "names" .Values}}
{{- with .Separator}}, separated by {{printf "%q" .}}{{end}}{{with .None}}, or {{printf "%q" .}}{{end}}
{{end}}{{if .RegionKinds}}    regions:    {{template "names" .RegionKinds}} ({{if .RegionBoxes}}boxes{{else}}masks{{end}})
{{end}}{{with .Series}}    series:     {{template "names" .}}
{{end}}    colour:     {{if .Sequences}}none: the channels are the sequences {{template "names" .Sequences}}{{else if eq .Channels 1}}grey{{else}}RGB{{end}}
    size:       {{.Height}}x{{.Width}} (height x width)
{{with .Window}}    window:     {{.}}{{with $.Settings.Photometric}} ({{.}}){{end}}
{{end}}{{with .Background}}    background: {{.}}
{{end}}{{with .CropMargins}}    cut off:    {{.}} (percent)
{{end}}{{with .Resize}}    scaled to:  {{index . 0}}x{{index . 1}}
{{end}}{{with .Crop}}    cropped to: {{index . 0}}x{{index . 1}}
{{end}}{{with .Cohort}}    cohort:     {{.}}
{{end}}
The owner also declared a number of units, which should be a rough estimate. This statement calls it the *nominal number*, and gives it under "Details". The guarantee does not cover that number either,
nor the names, descriptions and other settings that this folder repeats from the run's config.

{{with .Cohort}}The owner can divide a growing data set into *cohorts* that have no unit in common, such as one for each year's new patients. This run trained and tested only on cohort {{.}}. The total budget for all runs and the nominal number, both given below, refer to that cohort.

{{end}}{{if .RegionKinds}}For masks and boxes, only the names of the categories are public. The masks and boxes themselves are protected like the pixels.

{{end}}{{end}}`
