package finetune

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/dploda/dploda/internal/phase"
)

// startRows maps classes of the run to the rows of the base's class embedding from which they start.
func startRows(r *phase.Run) (map[int]int, error) {
	c, known, rows := r.Spec.Adapter, r.Base.PublicClasses(), map[int]int{}
	switch {
	case c.BaseClasses && len(c.StartClasses) > 0:
		return nil, errors.New("adapter.base_classes and adapter.start_classes both say where the classes start; leave one of them out")
	case c.BaseClasses && known != len(r.Classes):
		return nil, fmt.Errorf("adapter.base_classes: base %s has %d classes and the run %d; leave the key out, or pair them in adapter.start_classes", r.Base.Source, known, len(r.Classes))
	case c.BaseClasses:
		for class := range r.Classes {
			rows[class] = class
		}
	case len(c.StartClasses) > 0 && known == 0:
		return nil, fmt.Errorf("adapter.start_classes: base %s has no classes; leave the key out", r.Base.Source)
	}
	for _, name := range slices.Sorted(maps.Keys(c.StartClasses)) {
		class, row := slices.Index(r.Classes, name), c.StartClasses[name]
		if class < 0 {
			return nil, fmt.Errorf("adapter.start_classes: %q is not in data.class_names", name)
		}
		if row < 0 || row >= known {
			return nil, fmt.Errorf("adapter.start_classes: base %s has the classes 0 to %d, and no class %d for %q", r.Base.Source, known-1, row, name)
		}
		rows[class] = row
	}
	return rows, nil
}
