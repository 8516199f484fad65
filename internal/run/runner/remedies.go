package runner

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/setup/admission"
	"github.com/dploda/dploda/internal/system/disk"
)

// This file finds the remedies that cost no ε, for a run that is refused.

// postProcessing returns the `dploda sample` and `dploda retrain` commands that produce spec's results from the run in
// a folder. ok reports that the two configs differ only in what those commands can change.
func postProcessing(folder string, spec *config.RunSpec) (commands []string, ok bool) {
	then, err := config.ReadRun(filepath.Join(folder, "config.yaml"))
	if err != nil {
		return nil, false
	}
	was, now := &then.Sample, spec.Sample
	flags := adopt("n", &was.Images, now.Images) + adopt("sampler", &was.Sampler, now.Sampler) + adopt("steps", &was.Steps, now.Steps) +
		adopt("guidance", &was.Guidance, now.Guidance) + adopt("eta", &was.Eta, now.Eta)
	if flags != "" {
		commands = append(commands, fmt.Sprintf("'dploda sample --run %s%s --out more'", terminal.Quote(folder), flags))
	}
	if flags := adopt("epochs", &then.Evaluate.Epochs, spec.Evaluate.Epochs); flags != "" {
		commands = append(commands, fmt.Sprintf("'dploda retrain --run %s%s --out retrained'", terminal.Quote(folder), flags))
	}
	then.Name = spec.Name
	return commands, then.Hash() == spec.Hash()
}

// adopt sets *setting to value. If that is a change, it returns the command-line flag for it, such as " --n 500".
func adopt[T comparable](flag string, setting *T, value T) string {
	if *setting == value {
		return ""
	}
	*setting = value
	return fmt.Sprintf(" --%s %v", flag, value)
}

// reuse returns the advice to run the commands from postProcessing on the run in a folder, after resuming that run if
// it is unfinished.
func reuse(folder string, commands []string) string {
	steps := commands
	if !disk.Exists(folder, "stages", rundir.StageReport) {
		steps = slices.Insert(steps, 0, "resume it with the config that it began with and --out "+terminal.Quote(folder))
	} else if steps == nil {
		steps = []string{fmt.Sprintf("its results are in share/ there, and 'dploda sample --run %s --out more' draws new images", terminal.Quote(folder))}
	}
	return fmt.Sprintf("the run in %s has the same training, so no more ε is needed: %s", folder, strings.Join(steps, ", then "))
}

// remedyForOtherConfig rewords rundir.ErrOtherConfig if the new config changes only what comes after training.
func remedyForOtherConfig(err error, folder string, spec *config.RunSpec) error {
	if !errors.Is(err, rundir.ErrOtherConfig) {
		return err
	}
	if commands, ok := postProcessing(folder, spec); ok && commands != nil {
		return fmt.Errorf("%s %w, but %s", folder, rundir.ErrOtherConfig, reuse(folder, commands))
	}
	return err
}

// remedyForBudget rewords ledger.ErrBudget if an earlier run has the same training, or is an unfinished run of the same
// config.
func remedyForBudget(err error, p *prepared, state string) error {
	if !errors.Is(err, ledger.ErrBudget) || p.data == nil {
		return err
	}
	view, parent := admission.SiteLedger(state), filepath.Dir(filepath.Clean(p.opts.Out))
	neighbours, _ := os.ReadDir(parent) // if that fails, only the ledger is searched
	for _, neighbour := range neighbours {
		folder := filepath.Join(parent, neighbour.Name())
		id, _ := rundir.ReadIdentity(folder)
		if earlier, known := view.Run(id.RunID); !known || earlier.Closed || id.Base != p.identity.Base {
			continue
		}
		sameImages := bytes.Equal(p.data.Train.Fingerprint(id.DataKey), id.Fingerprint)
		if commands, ok := postProcessing(folder, p.Spec); ok && p.Generative != nil && sameImages {
			return fmt.Errorf("%w, but %s", ledger.ErrBudget, reuse(folder, commands))
		}
	}
	for _, earlier := range view.Runs {
		if admission.Unfinished(earlier) && fmt.Sprintf("%x", earlier.Admit.Spec[:]) == p.Spec.Hash() {
			return fmt.Errorf("%w, since run %s of the same config is unfinished and holds it. That run's folder is not "+
				"%s: to resume it at no further ε, "+
				"repeat the command in the directory where it began, or name its folder with --out. Only if the folder is "+
				"lost, 'dploda ledger close %[2]s' ends the run for good",
				ledger.ErrBudget, earlier.Admit.Run, p.opts.Out)
		}
	}
	return admission.WithEarlierRuns(err, view, p.Plan)
}

// remedyForOtherImages names the earlier manifest or cohort's list that the run began with, if there is one.
func remedyForOtherImages(id *rundir.Identity, source rundata.Source, beginAnew string) string {
	spec := *source.Spec
	if spec.Data.Manifest == "" && spec.Data.Cohort == "" {
		return "restore the data folder, or " + beginAnew
	}
	folder, _ := inputs.Folder(spec.Data, source.Folder) // the images were read from it
	lists := inputs.Source(spec.Data, folder)
	source.Spec = &spec
	for key, current := range map[*string]string{&spec.Data.Manifest: lists.Layout.Manifest, &spec.Data.Cohort: lists.Cohort} {
		if current == "" {
			continue
		}
		for _, *key = range inputs.EarlierManifests(current) {
			if data, err := source.Open(); err == nil && bytes.Equal(data.Train.Fingerprint(id.DataKey), id.Fingerprint) {
				return fmt.Sprintf("its manifest has been written again since. To resume it at no further ε, copy %s back to %s",
					*key, current)
			}
		}
		*key = current
	}
	return "restore the data folder and the manifest, or " + beginAnew
}
