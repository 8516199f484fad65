package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/internal/run/statedir/salvage"
)

func newCheckpoint() *cobra.Command {
	return parent("checkpoint", "List, verify, export and restore checkpoints",
		newCheckpointList(), newCheckpointVerify(), newCheckpointExport(), newCheckpointRestore())
}

func newCheckpointList() *cobra.Command {
	return listing(&cobra.Command{Use: "list", Short: "List the checkpoints in a state folder that no run uses"}, false)
}

// listing makes cmd print a state folder's checkpoints and, with verify, fail if none is whole or a run could not resume.
func listing(cmd *cobra.Command, verify bool) *cobra.Command {
	var f siteFlags
	cmd.Args, cmd.RunE = noArgs, func(cmd *cobra.Command, _ []string) error {
		read := statedir.ListCheckpoints
		if verify {
			read = func(state string) (*salvage.Listing, error) { return runner.VerifyCheckpoints(cmd.Context(), state) }
		}
		list, err := read(f.state)
		if err != nil {
			return err
		}
		switch err := f.show(cmd, list, statedir.DescribeCheckpoints(list)); {
		case err != nil || !verify:
			return err
		case !list.Good():
			return fmt.Errorf("no checkpoint is whole in %s", list.State)
		case len(list.Obstacles) > 0:
			return fmt.Errorf("a run of %s could not resume", list.State)
		}
		return nil
	}
	f.registerStopped(cmd)
	return cmd
}

// registerStopped adds the flags of a command that reads a stopped coordinator's state folder, too.
func (f *siteFlags) registerStopped(cmd *cobra.Command) {
	f.register(cmd)
	dir := cmd.Flags().String("dir", "", "the --dir of 'dploda cluster', in place of --state")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *dir == "" {
			return nil
		}
		if f.state != "" {
			return terminal.Usage(errDirAndState)
		}
		f.state, _ = cluster.MachineFolder(*dir).Coordinator()
		return nil
	}
}

func newCheckpointVerify() *cobra.Command {
	return listing(&cobra.Command{
		Use:   "verify",
		Short: "Check that the runs of a state folder can resume; exit code 1 if not",
		Long: `verify names what is missing or damaged in a state folder that no run uses, and in each
unfinished run's folder, base and images, where the run last read them. In a cluster, another
coordinator may have that.`,
	}, true)
}

func newCheckpointExport() *cobra.Command {
	var f siteFlags
	var o statedir.CheckpointExport
	cmd := &cobra.Command{
		Use:   "export FILE",
		Short: "Pack the newest intact checkpoint into one private backup file",
		Long: `export writes FILE, mode 0600: the newest whole checkpoint of a run, the ledger as of
then, the last checkpoints of earlier phases, the tags of the images with their key,
and the run's identity, tuned config and lists of images. FILE is as private as the state folder; the run's
secret is not in it. It works without the site's own ledger.`,
		Args: oneArg("the file to write"),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.State, o.Out = f.state, args[0]
			file, err := statedir.ExportCheckpoint(o)
			if err != nil {
				return err
			}
			return f.show(cmd, file, file.Text())
		},
	}
	f.registerStopped(cmd)
	cmd.Flags().StringVar(&o.Run, "run", "", "the run's folder, whose identity and config are packed, or its id, for the state folder's copy of them (the default)")
	cmd.Flags().StringVar(&o.RunID, "run-id", "", "the id of the run, where the state folder has checkpoints of several")
	return cmd
}

func newCheckpointRestore() *cobra.Command {
	var f siteFlags
	var o statedir.CheckpointRestore
	cmd := &cobra.Command{
		Use:   "restore FILE --state NEW (--newest | --lost-charges N)",
		Short: "Restore a lost state folder from an exported checkpoint",
		Long: `restore makes a new state folder of what 'dploda checkpoint export' wrote. The same run
then goes on from it with the same config and images, under a new secret. A new cluster takes
the folder over with 'dploda cluster start HOST --dir DIR --from-site NEW --from-run OUT'.

Everything that may have been charged after the checkpoint is counted as
spent, for its outputs may have been seen. You say how much that is:

  --newest            No checkpoint was ever made after the newest in the
                      folder from which FILE was exported. Then at most as many charges
                      followed as its config allows between two (checkpoint_every), and
                      these are counted.
  --lost-charges N    You know that at most N charges followed.
  --lost-charges all  You know nothing: all that the run may still be charged is counted,
                      and it ends where the checkpoint is.

If you cannot be sure that a checkpoint is the newest, it is not. Too small a number
makes the privacy statement false; too large a one costs steps. Where the charges left
do not suffice for the steps that a phase lacks, it ends with fewer. Other runs that the
ledger has open are counted as if they had spent all that they reserved. Runs begun
after the checkpoint are in no ledger: after one, restore from that run's checkpoint.

Never use the old state folder again, and restore FILE only once. The run's old
sampling secret, RUN.key in each old state folder that can still be read, is yours to destroy.`,
		Args: oneArg("the exported checkpoint"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.state == "" {
				return terminal.Usage(errors.New("restore needs --state NEW, a folder that is not there yet"))
			}
			o.File, o.State = args[0], f.state
			r, err := statedir.RestoreCheckpoint(o)
			if err != nil {
				return err
			}
			return f.show(cmd, r, r.Text())
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&o.Run, "out", "", "a new run folder, which gets the run's identity, config and lists")
	cmd.Flags().BoolVar(&o.Newest, "newest", false, "no newer checkpoint was made")
	cmd.Flags().StringVar(&o.Lost, "lost-charges", "", "how many charges may have followed the checkpoint, or all")
	cmd.Flags().StringVar(&o.Reason, "reason", "", "why it was restored; it stays in the ledger")
	return cmd
}
