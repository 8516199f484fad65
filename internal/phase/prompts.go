package phase

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// Prompts returns those of the run's classes; nil unless its base is a text-to-image one.
func (r *Run) Prompts() ([]string, error) {
	c, encoder := r.Spec.Adapter, r.Base.TextEncoder()
	switch {
	case encoder == nil && len(c.Prompts) > 0:
		return nil, fmt.Errorf("adapter.prompts: base %s takes no prompts; leave the key out", r.Base.Source)
	case encoder == nil:
		return nil, nil
	case c.Kind == "none":
		return nil, errors.New("adapter.kind: none trains only the class embedding, and a text-to-image base has prompts in its place; take loda or lora")
	}
	for _, class := range slices.Sorted(maps.Keys(c.Prompts)) {
		if !slices.Contains(r.Classes, class) {
			return nil, fmt.Errorf("adapter.prompts: %q is not in data.class_names", class)
		}
	}
	all, classOf := slices.Clone(r.Classes), map[string]string{}
	for i, class := range r.Classes {
		if prompt, ok := c.Prompts[class]; ok {
			all[i] = prompt
		}
		tokens := encoder.Tokens(all[i])
		if other, taken := classOf[fmt.Sprint(tokens)]; taken {
			return nil, fmt.Errorf("adapter.prompts: the network could not tell the classes %q and %q apart, for their prompts are the same in small letters and within %d tokens; give them different ones", other, class, len(tokens))
		}
		classOf[fmt.Sprint(tokens)] = class
	}
	return all, nil
}

// meaningless matches a class's name that is a number or a code.
var meaningless = regexp.MustCompile(`^(?i:class|label|category)?\PL*[a-zA-Z]?\PL*$`)

// AboutPrompts warns of prompts that do not tell the network what their classes are.
func (r *Run) AboutPrompts() (notes []string) {
	all, _ := r.Prompts() // fine-tuning reports the error
	var codes []string
	for i, prompt := range all {
		if _, given := r.Spec.Adapter.Prompts[r.Classes[i]]; !given && meaningless.MatchString(prompt) {
			codes = append(codes, prompt)
		}
		if n := r.Base.TextEncoder().Excess(prompt); n > 0 {
			notes = append(notes, fmt.Sprintf("WARNING: the prompt of class %q is too long, and the network never sees its last tokens (%d): shorten it in adapter.prompts", r.Classes[i], n))
		}
	}
	if len(codes) > 0 {
		notes = append(notes, fmt.Sprintf("WARNING: class names such as %q become the prompts, and say nothing to the network: describe the images with adapter: {prompts: {%[1]q: a chest X-ray with pneumonia}}", codes[0]))
	}
	return notes
}
