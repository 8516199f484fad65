package stored

import (
	"fmt"

	"github.com/dploda/dploda/internal/inputs/config"
)

// A stored config of a superseded method still parses and keeps its hash. Only the commands that would train refuse it.

// superseded returns the refusal of what a config names, with the remedy for a new config.
func superseded(what, remedy string) error {
	return fmt.Errorf("the config has %s, which is superseded and cannot be trained. To begin anew, %s. "+
		"To finish what was stopped, use release 0.8.0: this dploda samples, inspects and verifies what that stores",
		what, remedy)
}

// RefuseRun returns an error if a run's config asks for a superseded method.
func RefuseRun(r *config.RunSpec) error {
	const byInit = "let 'dploda init' write a config"
	switch {
	case r.Prototypes != nil:
		return superseded("the section prototypes", "leave it out or "+byInit)
	case r.Teacher != nil:
		return superseded("the section teacher", "leave it out or "+byInit)
	case r.Distill != nil:
		return superseded("the section distill", "leave it out or "+byInit)
	case r.Mixture != nil && !r.Mixture.Current() && !r.Mixture.ForLatents():
		return superseded(fmt.Sprint("mixture.format ", r.Mixture.Format), byInit)
	case r.Guide != nil && r.Guide.Format == 0:
		return superseded("a guide without guide.format (format 3)", "add format: 6 or "+byInit)
	case r.Guide != nil && !r.Guide.Current():
		return superseded(fmt.Sprint("guide.format ", r.Guide.Format), byInit)
	}
	return nil
}

// RefuseComparison returns an error if a comparison lists a superseded method.
func RefuseComparison(c *config.CompareSpec) error {
	for _, name := range c.Methods {
		if m, _ := config.ParseMethod(name); m.Superseded {
			return superseded("the method "+name, "take it out of methods")
		}
	}
	return nil
}

// RefusePretraining returns an error if a pre-training asks for an encoder or public images, which served the teacher.
func RefusePretraining(p *config.PretrainSpec) error {
	if p.Knowledge != nil {
		return superseded("the section knowledge", "leave it out")
	}
	return nil
}

// MisreadRemedy ends the refusal of a begun run whose files are not read as they were when it began.
const MisreadRemedy = "If no file has changed since an earlier release began the run, finish it with release 0.8.0, " +
	"which reads files as those did"
