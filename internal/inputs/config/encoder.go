package config

import "strings"

// Encoder is the run's vision transformer as the config names it, "" if it has none.
func (r *RunSpec) Encoder() string {
	switch {
	case r.Direct.OnFeatures():
		return r.Direct.Encoder
	case r.Guide != nil:
		return r.Guide.Encoder
	}
	return ""
}

// NameEncoder changes the name of the run's encoder, if it has one. It replaces the section, so that copies of the spec
// are not changed.
func (r *RunSpec) NameEncoder(name string) {
	switch {
	case r.Encoder() == "":
	case r.Direct.OnFeatures():
		direct := *r.Direct
		direct.Encoder, r.Direct = name, &direct
	default:
		guide := *r.Guide
		guide.Encoder, r.Guide = name, &guide
	}
}

// elsewhere replaces a model's path where the path must not affect a hash, or must not be shared.
const elsewhere = "elsewhere"

// hideEncoderFolder replaces the encoder's name by elsewhere, unless it is a name on the hub.
func (r *RunSpec) hideEncoderFolder() {
	if !strings.HasPrefix(r.Encoder(), "hf:") {
		r.NameEncoder(elsewhere)
	}
}
