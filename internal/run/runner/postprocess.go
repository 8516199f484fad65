package runner

import (
	"context"
	"os"
	"path"

	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/run/runner/tasks"
)

// postProcess returns the file of a fit that has a phase.PostProcess. The workers compute it, as a stage of its own, so
// that the other coordinators adopt the leader's file.
func (s *privateSteps) postProcess(ctx context.Context, fit *phase.Fit) ([]byte, error) {
	name := fit.Mechanism.Phase
	title := "post-process the noised results of the earlier phase '" + name + "' (this costs no ε)"
	if !s.postProcessOnWorkers {
		s.obs.Stage(title)
		return fit.Result(ctx)
	}
	err := s.workers.once(ctx, s.workspace, name+"-file", func(ctx context.Context, d *dispatcher) error {
		d.obs.Stage(title)
		parameters := tasks.EncodePostProcess(name, fit.State())
		return d.withFleet(ctx, tasks.PhasePostProcess, parameters, func(workers fleet.Measured) error {
			file, err := fit.PostProcess.File(ctx, fleetPool{workers, tasks.PhasePostProcess})
			if err != nil {
				return err
			}
			return s.folder.WriteFile(path.Join("share", fit.File), file)
		})
	})
	if err != nil {
		return nil, err
	}
	return os.ReadFile(s.folder.Share(fit.File))
}
