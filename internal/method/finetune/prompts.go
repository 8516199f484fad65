package finetune

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dploda/dploda/internal/phase"
)

// prompts returns those of the run's classes; nil unless its base is a text-to-image one.
func prompts(r *phase.Run) ([]string, error) {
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
