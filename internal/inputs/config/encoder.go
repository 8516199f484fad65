package config

import "strings"

// Encoder is the run's vision transformer as the config names it, "" if it has none.
func (r *RunSpec) Encoder() string {
	switch {
	case r.Direct.IsGuide():
		return r.Direct.Encoder
	case r.Guide != nil:
		return r.Guide.Encoder
	}
	return ""
}

// NameEncoder gives a run that has an encoder another name for it. Copies of the spec keep theirs.
func (r *RunSpec) NameEncoder(name string) {
	switch {
	case r.Encoder() == "":
	case r.Direct.IsGuide():
		direct := *r.Direct
		direct.Encoder, r.Direct = name, &direct
	default:
		guide := *r.Guide
		guide.Encoder, r.Guide = name, &guide
	}
}

// elsewhere stands for the place of a model where that must not count, or not be told.
const elsewhere = "elsewhere"

// hideEncoderFolder leaves only a name of the hub.
func (r *RunSpec) hideEncoderFolder() {
	if !strings.HasPrefix(r.Encoder(), "hf:") {
		r.NameEncoder(elsewhere)
	}
}
