package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/run/runner/rundata"
	"github.com/dploda/dploda/internal/run/setup/forecast"
)

func newInit() *cobra.Command {
	var f draftFlags
	var cohort string
	cmd := &cobra.Command{
		Use:   "init DIR",
		Short: "Write a commented config for a folder of images",
		Long: `init reads a folder of images, with a sub-folder for each class or with a table of labels, and
writes a config for 'dploda run'. It spends no privacy budget. What it prints is for the owner of
the images alone; the config holds no count but --nominal-size.

Images keep their size up to 128 pixels. Unless they are very small, a pre-trained encoder steers
the synthetic ones, and init downloads it.

ε protects one unit, which by default is one image. At a terminal, init asks whether a person may have
several, and helps to group them. A script answers with --protect and flags such as --unit-folder. init stops where a setting would reveal a few units, and where
a run would waste its budget.

If the folder has only grown since earlier runs, the config reads the units that none has charged. They
are a new cohort of the data domain, with the whole budget and the earlier size, window and classes.
If earlier units are gone or changed, or few are new, init stops and asks for --cohort.

Beside NAME.yaml it writes NAME.private.png, real images as the run will see them: look at it, and
do not publish it. Where tables or archives do not give the images' exact paths, it lists the files in
NAME.manifest.private.csv. 'dploda init NAME.yaml' renews only that list, and keeps the earlier one
for stopped runs.`,
		Args: oneArg("the folder of the images"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if isConfig(args[0]) {
				return renewManifest(cmd, args[0])
			}
			if err := f.check(cmd); err != nil {
				return terminal.Public(err)
			}
			site := &siteFlags{clusterFlags: environmentsCluster()}
			f.Known.Kept = rundata.KeptIn(f.State)
			if len(site.addresses) == 0 {
				site.state = f.State
			}
			if err := f.useLedger(cmd, site, cohort); err != nil {
				return err
			}
			draft, err := f.newDraft(cmd, args[0])
			if err != nil {
				return err
			}
			ahead, err := forecast.New(cmd.Context(), draft.Spec, forecast.Options{Epsilons: []float64{f.Epsilon}, State: f.State})
			if err != nil {
				return err
			}
			if err := writeNew(f.out, withSchema(f.out, draft.Content), f.force); err != nil {
				return err
			}
			writeKinds("warning", draft.Kinds())
			next := nextSteps(cmd, draft, ahead.Rows[0], f.out)
			if warning := site.aboutOtherDomains(cmd, draft.Spec.Privacy.Domain); warning != "" && !f.Public {
				next += "\n" + warning + "\n"
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s\n%s", withFlags(cmd, draft.Owner(), draft.Found.People), completeHints(cmd, next))
			return err
		},
	}
	f.register(cmd)
	f.registerMethod(cmd)
	cmd.Flags().BoolVar(&f.Public, "public", false, "declare the images public: anybody may see them")
	cmd.Flags().StringVar(&cohort, "cohort", "", "the data domain's cohort to read: a number, or all for every unit "+
		"of the folder in the first (default: a new one if the folder has only grown)")
	cmd.Flags().StringVar(&f.State, "state", "", "the site's state folder, whose ledger has the earlier runs; "+
		"if it is given, decoded images are cached there for the run (default $XDG_STATE_HOME/dploda)")
	watchRepeats(cmd)
	return cmd
}

// useLedger lets the draft see the data domain's earlier runs, unless --cohort is all.
func (f *draftFlags) useLedger(cmd *cobra.Command, site *siteFlags, cohort string) (err error) {
	if cohort == "all" {
		return nil
	}
	if cohort != "" {
		if f.Cohort, err = strconv.Atoi(cohort); err != nil || f.Cohort < 1 || f.Cohort > 9999 || f.Public {
			return terminal.Usage(fmt.Errorf("--cohort is for private images, and must be all or 1 to 9999, not %q", cohort))
		}
	}
	events, _, err := site.readLedger(cmd)
	if err != nil && f.Cohort == 0 { // there is none, or the forecast says what is wrong with it
		return nil
	}
	if err != nil {
		return err
	}
	view, err := ledger.Verify(events)
	f.Ledger = &view
	return err
}

// useRunsDevice makes init time the device that a run would take. A config may be
// for other machines, so a device that is missing here is no error.
func useRunsDevice(cmd *cobra.Command) {
	c, err := choice.Parse(os.Getenv(choice.Variable))
	var d *choice.Device
	if err == nil {
		d, err = c.Open()
	}
	if err != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "note: times are those of the processor, since %s names no device of this machine: %v\n", choice.Variable, err)
		return
	}
	choice.Use(d)
}

// baseHub downloads a base or the guide's encoder with a progress bar.
type baseHub struct{ cmd *cobra.Command }

func (h baseHub) Download(name string) (folder, pinned string, err error) {
	kind := hub.Base
	if name == vit.Default {
		kind = hub.Transformer
	}
	pinned, err = (output{}).download(h.cmd, &name, kind)
	return name, pinned, err
}

func isFolder(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// writeNew writes a file that must not be there yet, unless forced.
func writeNew(path string, content []byte, force bool) error {
	mode := os.O_WRONLY | os.O_CREATE | os.O_EXCL
	if force {
		mode = os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	}
	f, err := os.OpenFile(path, mode, 0o644)
	if err != nil {
		return rundir.Explain(path, err)
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Close())
}
