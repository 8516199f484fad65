package config

import (
	"cmp"
	"fmt"
)

// Superseded names the first section or format of the config that `dploda init` no longer writes; "" if it has none.
func (r *RunSpec) Superseded() string {
	switch {
	case r.Prototypes != nil:
		return "the section prototypes"
	case r.Teacher != nil: // which distill needs
		return "the section teacher"
	case r.Mixture != nil && !r.Mixture.Current() && !r.Mixture.ForLatents():
		return fmt.Sprint("mixture.format ", r.Mixture.Format)
	case r.Guide != nil && !r.Guide.Current():
		return fmt.Sprint("guide.format ", cmp.Or(r.Guide.Format, latentFormat))
	}
	return ""
}
