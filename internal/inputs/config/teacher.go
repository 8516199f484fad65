package config

// Teacher is superseded: a stored config may have it, and a new run refuses it (docs/compatibility.md).
type Teacher struct {
	// Epsilon is the ε that the teacher alone would cost. It is part of the run's budget.
	Epsilon float64 `yaml:"epsilon"`
	// Steps is the number of gradient steps, each of which uses all images.
	Steps int `yaml:"steps"`
	// Temperature divides the teacher's logits before they become soft labels.
	Temperature float64 `yaml:"temperature"`
	// Trust is the teacher's share of a soft label; the rest is the class that the image was
	// made for.
	Trust float64 `yaml:"trust"`
	// PublicImages says whether the base's public images are handed out in place of drawn ones:
	// never, or if their likeness to the private ones is at least LeastLikeness.
	PublicImages string `yaml:"public_images"`
	// LeastLikeness is the similarity to the released class means that public images need in order to be handed out.
	LeastLikeness float64 `yaml:"least_likeness"`
}

// DefaultTeacher is the section before its keys are read, if there is one.
func DefaultTeacher() *Teacher {
	return &Teacher{Steps: 32, Temperature: 4, Trust: 1, PublicImages: "never", LeastLikeness: 0.15}
}
