package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/pretraining/denoise"
	"github.com/dploda/dploda/model/pretrained"
)

// checkBase refuses a new run on a base whose own samples show nothing. As every check does, it only warns where
// the images are public or the config overrules it.
func checkBase(ctx context.Context, p *prepared) error {
	if p.Generative == nil || pretrained.IsBuiltin(p.Spec.Base) || p.Spec.Data.Drawn() || p.folder.Done(rundir.MarkAdmitted) {
		return nil
	}
	g, err := p.Untrained(p.dev, p.exec.probeThreads)
	if err != nil {
		return err
	}
	nothing, err := denoise.InspectSamples(ctx, g)
	if err != nil {
		return fmt.Errorf("base %s draws no image, and nothing was spent: %w", p.Spec.Base, err)
	}
	if nothing == "" {
		return nil
	}
	finding := fmt.Sprintf("the samples of base %s are %s before any fine-tuning, and adapters cannot mend that. "+
		"Check with 'dploda inspect' that it has the scheduler that it was trained with, train it longer, or take another base", p.Spec.Base, nothing.InWords())
	if !slices.Contains(p.Spec.Data.EnforcedChecks(), config.CheckNoise) {
		p.obs.Note("WARNING: " + finding)
		return nil
	}
	return errors.New(finding + ". Nothing was spent; data.skip_checks: [noise] overrules this")
}
