package runner

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/setup/admission"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/internal/storage/rundir"
)

// This file finds the remedies that cost no ε, for a run that is refused.

// postProcessing returns the commands that give a config's results from the run in a folder. ok
// reports that their configs differ in nothing else.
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

// adopt gives a setting a value and, if that changes it, returns the flag that does the same.
func adopt[T comparable](flag string, setting *T, value T) string {
	if *setting == value {
		return ""
	}
	*setting = value
	return fmt.Sprintf(" --%s %v", flag, value)
}

// reuse says how to get from the run in a folder what the commands of postProcessing give.
func reuse(folder string, commands []string) string {
	steps := commands
	if !disk.Exists(folder, "stages", rundir.StageReport) {
		steps = slices.Insert(steps, 0, "resume it with the config that it began with and --out "+terminal.Quote(folder))
	} else if steps == nil {
		steps = []string{fmt.Sprintf("its results are in share/ there, and 'dploda sample --run %s --seed 2 --out more' draws other images", terminal.Quote(folder))}
	}
	return fmt.Sprintf("the run in %s has the same training, so no more ε is needed: %s", folder, strings.Join(steps, ", then "))
}

// remedyForOtherConfig rewords the refusal of a run's folder, if the config changes only what comes after training.
func remedyForOtherConfig(err error, folder string, spec *config.RunSpec) error {
	if !errors.Is(err, rundir.ErrOtherConfig) {
		return err
	}
	if commands, ok := postProcessing(folder, spec); ok && commands != nil {
		return fmt.Errorf("%s %w, but %s", folder, rundir.ErrOtherConfig, reuse(folder, commands))
	}
	return err
}

// remedyForBudget rewords a refusal by the budget, if an earlier run may make this one needless.
func (r *run) remedyForBudget(err error, state string) error {
	if !errors.Is(err, ledger.ErrBudget) {
		return err
	}
	if r.opts.Replica != nil {
		return admission.WithEarlierRuns(err, r.opts.Replica.Store().View(), r.Plan)
	}
	view, parent := admission.SiteLedger(state), filepath.Dir(filepath.Clean(r.opts.Out))
	neighbours, _ := os.ReadDir(parent) // without them, the ledger alone is asked
	for _, neighbour := range neighbours {
		folder := filepath.Join(parent, neighbour.Name())
		id, _ := identityIn(folder)
		if earlier, known := view.Run(id.RunID); !known || earlier.Closed || id.Base != r.identity.Base {
			continue
		}
		images := dataset.Fingerprint(id.DataKey, r.train, r.units)
		if commands, ok := postProcessing(folder, r.Spec); ok && r.Generative != nil && bytes.Equal(images[:], id.Fingerprint) {
			return fmt.Errorf("%w, but %s", ledger.ErrBudget, reuse(folder, commands))
		}
	}
	for _, earlier := range view.Runs {
		if admission.Unfinished(earlier) && fmt.Sprintf("%x", earlier.Admit.Spec[:]) == r.Spec.Hash() {
			return fmt.Errorf("%w, since run %s of the same config is unfinished and holds it. That run's folder is not %s: to resume it at no further ε, "+
				"repeat the command in the directory where it began, or name its folder with --out. Only if the folder is lost, 'dploda ledger close %[2]s' ends the run for good",
				ledger.ErrBudget, earlier.Admit.Run, r.opts.Out)
		}
	}
	return admission.WithEarlierRuns(err, view, r.Plan)
}

// remedyForOtherImages names the earlier manifest that the run began with, if there is one.
func (r *run) remedyForOtherImages() string {
	anew := "begin a new run with another --out"
	if r.opts.Replica != nil {
		anew = "begin a new run with 'dploda submit --again'"
	}
	if r.Spec.Data.Manifest == "" {
		return "restore the data folder, or " + anew
	}
	folder, _ := inputs.Folder(r.Spec.Data, r.opts.Data) // the images were read from it
	data, reader := r.Spec.Data, r.reader()
	current := inputs.ManifestFile(data, folder)
	for _, data.Manifest = range inputs.EarlierManifests(current) {
		images, err := reader.Train(data, r.opts.Data)
		if err != nil {
			continue
		}
		if units, err := reader.Units(data, r.opts.Data, images); err == nil && r.beganWith(images, units) {
			return fmt.Sprintf("its manifest has been written again since. To resume it at no further ε, copy %s back to %s", data.Manifest, current)
		}
	}
	return "restore the data folder and the manifest, or " + anew
}
