package privacy

// Settings are the parts of a config that describe the images and show in a run's results. The
// owner declares them public: they get no noise, and ε does not cover them.
type Settings struct {
	ClassNames []string `json:"class_names"`
	Channels   int      `json:"channels"`
	Height     int      `json:"height"`
	Width      int      `json:"width"`
	// The others are keys of data.transform.
	Window      string `json:"window,omitempty"`
	Background  string `json:"background,omitempty"`
	Resize      []int  `json:"resize,omitempty"`
	Crop        []int  `json:"crop,omitempty"`
	CropMargins string `json:"crop_margins,omitempty"`
}

// settingsText is a section of PRIVACY.md. In its code block, no name can be taken for markup.
const settingsText = `{{with .Settings}}## Declared public, and outside ε

The owner of the images declared these settings public, like the nominal number of units. They may
have been chosen by looking at the images. They have no noise, and **ε does not cover what they reveal**.

    classes:    {{range $i, $name := .ClassNames}}{{if $i}}, {{end}}{{printf "%q" $name}}{{end}}
    colour:     {{if eq .Channels 1}}grey{{else}}RGB{{end}}
    size:       {{.Height}}x{{.Width}} (height x width)
{{with .Window}}    window:     {{.}}
{{end}}{{with .Background}}    background: {{.}}
{{end}}{{with .CropMargins}}    cut off:    {{.}} (percent)
{{end}}{{with .Resize}}    scaled to:  {{index . 0}}x{{index . 1}}
{{end}}{{with .Crop}}    cropped to: {{index . 0}}x{{index . 1}}
{{end}}
{{end}}`
