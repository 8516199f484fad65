package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

type allowFlags struct {
	clusterFlags
	dir string
}

func newSitesAllow() *cobra.Command {
	var f allowFlags
	cmd := &cobra.Command{
		Use:   "allow CONFIG [CODE]",
		Short: "Let a cluster take part in a joint run, as its administrator",
		Long: `A cluster refuses a joint run until an administrator has allowed its relay and its sites. Each site
adds only a part of the noise, so whoever chooses the other sites could invent them, and ε would
be far larger than the ledger says.

allow needs a coordinator's identity: run it on a coordinator's machine, with that machine's --dir,
or with --cluster and the coordinator's --identity. Without CODE it shows the agreement. Hear the
code from each other site yourself, and not from the person who submits the run.`,
		Args: configAndCode,
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.allow(cmd, args[0], strings.Join(args[1:], ""))
		},
	}
	f.register(cmd)
	cmd.Flags().Lookup("identity").Usage = "folder of a coordinator's certificate and key (default: that in --dir)"
	cmd.Flags().StringVar(&f.dir, "dir", "", dirUsage)
	return cmd
}

func (f *allowFlags) allow(cmd *cobra.Command, path, code string) error {
	spec, err := loadJoint(path)
	if err != nil {
		return err
	}
	a, err := f.agreement(cmd, spec)
	switch {
	case err != nil:
		return err
	case code == "":
		return f.show(cmd, a, a.Text()+"\nHear the code from each other site, and give it after the config to allow this run.\n")
	case plainCode(code) != plainCode(a.Code):
		return fmt.Errorf("that is not the code of this config's agreement, %s: unless it was misheard, "+
			"the config names other sites or settings than the partners have. Nothing is allowed", a.Code)
	}
	if err := f.useMachineFolder(cmd); err != nil {
		return err
	}
	c, _, end, err := f.connect(cmd)
	if err != nil {
		return err
	}
	defer end()
	if err := c.Allow(cmd.Context(), spec.Sites); err != nil {
		return err
	}
	return f.show(cmd, a, a.Text()+"The cluster may take part, with this relay and these sites. An operator submits the run.\n")
}

// useMachineFolder takes the identity and the address of this machine's coordinator, unless flags name others.
func (f *allowFlags) useMachineFolder(cmd *cobra.Command) error {
	if cmd.Flags().Changed("identity") {
		f.unused(cmd, "--identity names the coordinator", "dir")
		return nil
	}
	folder, err := machineFolder(f.dir)
	if err != nil {
		return err
	}
	address, _, err := folder.Served()
	if err != nil {
		return fmt.Errorf("%w, or with --cluster and a coordinator's --identity", err)
	}
	_, f.identity = folder.Coordinator()
	if !cmd.Flags().Changed("cluster") {
		f.addresses = []string{address}
	}
	return nil
}
