package main

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/statedir"
	"github.com/dploda/dploda/pipeline/privacy"
)

// siteFlags are the flags of the commands that work on a ledger, in a state folder or in a cluster.
type siteFlags struct {
	clusterFlags
	state string
}

// register adds the flags of a command on a state folder only.
func (f *siteFlags) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.state, "state", "", "the site's state folder (default $XDG_STATE_HOME/dploda)")
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON")
}

// registerBoth adds those of a command that works on a cluster, too.
func (f *siteFlags) registerBoth(cmd *cobra.Command) {
	f.clusterFlags.register(cmd)
	cmd.Flags().StringVar(&f.state, "state", "", "the site's state folder, without a cluster (default $XDG_STATE_HOME/dploda)")
}

// onCluster calls do with a client if the command is for a cluster: one is named,
// by flag or environment, and no state folder is.
func (f *siteFlags) onCluster(cmd *cobra.Command, do func(c *api.Client) error) (bool, error) {
	switch named := cmd.Flags().Changed("cluster"); {
	case named && f.state != "":
		return true, terminal.Usage(errors.New("--state is the folder of a site without a cluster; give it or --cluster, not both"))
	case len(f.addresses) == 0 || !named && f.state != "":
		f.unused(cmd, "it is for a cluster, and this is the ledger of a state folder", "identity")
		return false, nil
	}
	c, _, end, err := f.connect(cmd)
	if err != nil {
		return true, err
	}
	defer end()
	return true, do(c)
}

// readLedger returns the entries of the cluster's ledger or of the state folder's, and says which.
func (f *siteFlags) readLedger(cmd *cobra.Command) (events [][]byte, where string, err error) {
	if there, err := f.onCluster(cmd, func(c *api.Client) (err error) {
		events, err = clusterLedger(cmd.Context(), c)
		return err
	}); there {
		return events, clusterPlace, err
	}
	if where, err = statedir.Dir(f.state); err == nil {
		events, err = statedir.ReadLedger(where)
	}
	return events, where, err
}

// clusterLedger fetches a cluster's ledger. Whoever describes it verifies it.
func clusterLedger(ctx context.Context, c *api.Client) ([][]byte, error) {
	export, err := c.Ledger(ctx)
	if err != nil {
		return nil, err
	}
	return ledger.Import(export)
}

// showClusterDomains prints domains of a cluster's ledger. Which ledger it speaks of it says first,
// as showSiteDomains does: DPLODA_CLUSTER chooses it unseen.
func (f *siteFlags) showClusterDomains(cmd *cobra.Command, c *api.Client, name string) error {
	events, err := clusterLedger(cmd.Context(), c)
	if err != nil {
		return err
	}
	v, text, err := statedir.DescribeDomains(events, name, clusterPlace)
	if err != nil {
		return err
	}
	return f.show(cmd, v, clusterPlace+":\n"+text)
}

// showSiteDomains prints domains of the ledger in a state folder.
func (f *siteFlags) showSiteDomains(cmd *cobra.Command, v any, text string) error {
	dir, err := statedir.Dir(f.state)
	if err != nil {
		return err
	}
	return f.show(cmd, v, "the ledger in "+dir+":\n"+text)
}

const clusterPlace = "the cluster's ledger"

func newDomain() *cobra.Command {
	cmd := parent("domain", "Manage data domains: one privacy budget for all runs on the same images",
		newDomainRegister(), newDomainShow(), newDomainRevise(), newDomainLookup(), newDomainWithdraw())
	cmd.Long = `domain keeps the site's data domains. A domain is a name for the images of the
same people, with one privacy budget (ε, δ) for everything that is ever computed
on them: every run on private images names its domain (privacy.domain), and the
ledger refuses a run that the budget does not allow.`
	return cmd
}

func newDomainRegister() *cobra.Command {
	var f siteFlags
	var spec statedir.DomainSpec
	cmd := &cobra.Command{
		Use:   "register NAME --epsilon E --delta D",
		Short: "Register a data domain, or correct one that no run has used",
		Args:  oneArg("the name of the data domain"),
		RunE: func(cmd *cobra.Command, args []string) error {
			spec.Name = args[0]
			f.followConfig(cmd, &spec)
			facts, err := f.registerDomain(cmd, spec)
			if err != nil {
				return err
			}
			if facts != nil {
				return f.showSiteDomains(cmd, facts, facts.Text())
			}
			_, err = f.onCluster(cmd, func(c *api.Client) error { return f.showClusterDomains(cmd, c, spec.Name) })
			return err
		},
		PostRun: func(cmd *cobra.Command, args []string) {
			if warning := f.aboutOtherDomains(cmd, args[0]); warning != "" {
				f.note(cmd, warning)
			}
		},
	}
	f.registerBoth(cmd)
	cmd.Flags().Float64Var(&spec.Epsilon, "epsilon", 0, "ε of all runs together")
	cmd.Flags().Float64Var(&spec.Delta, "delta", 0, "δ, below one over the number of images")
	cmd.Flags().StringVar(&spec.Unit, "unit", "image", "what is protected: image or group; without it, as in this folder's configs of the domain")
	cmd.Flags().StringVar(&spec.Adjacency, "adjacency", "add-remove", "data sets compared: add-remove or replace-one")
	return cmd
}

// followConfig registers groups where the working folder's configs of the domain all protect groups, unless --unit is given.
func (f *siteFlags) followConfig(cmd *cobra.Command, spec *statedir.DomainSpec) {
	if cmd.Flags().Changed("unit") {
		return
	}
	var grouped string
	paths, _ := filepath.Glob("*.yaml") // the pattern is valid
	for _, path := range paths {
		if run, err := config.ReadRun(path); err == nil && run.Privacy.Domain == spec.Name {
			if !run.Data.Grouped() {
				return
			}
			grouped = path
		}
	}
	if grouped != "" {
		spec.Unit = ledger.UnitGroup.String()
		f.note(cmd, "the unit is a group, as in "+terminal.Harmless(grouped))
	}
}

// registerDomain returns the domain if it is a state folder's, and nil if it is a cluster's.
func (f *siteFlags) registerDomain(cmd *cobra.Command, spec statedir.DomainSpec) (*privacy.Domain, error) {
	if there, err := f.onCluster(cmd, func(c *api.Client) error {
		others, err := localLedgers(cmd.Context(), c)
		if err != nil {
			return err
		}
		if err := others.RefuseDomain(spec.Name); err != nil {
			return err
		}
		return c.Register(cmd.Context(), api.NewDomain(spec))
	}); there {
		return nil, err
	}
	if err := refuseClusterCharges(cmd.Context(), spec.Name); err != nil {
		return nil, err
	}
	return statedir.RegisterDomain(f.state, spec)
}

func newDomainShow() *cobra.Command {
	var f siteFlags
	cmd := &cobra.Command{
		Use:   "show [NAME]",
		Short: "Show budgets, what is spent and what is left",
		Args:  atMostOneArg("the name of a data domain"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if there, err := f.onCluster(cmd, func(c *api.Client) error { return f.showClusterDomains(cmd, c, optional(args)) }); there {
				return err
			}
			v, text, err := statedir.ShowDomains(f.state, optional(args))
			if err != nil {
				return err
			}
			return f.showSiteDomains(cmd, v, text)
		},
	}
	f.registerBoth(cmd)
	return cmd
}

func newDomainRevise() *cobra.Command {
	var f siteFlags
	var epsilon float64
	var reason string
	cmd := &cobra.Command{
		Use:   "revise NAME --epsilon E --reason TEXT",
		Short: "Raise a data domain's budget; the ledger records it",
		Args:  oneArg("the name of the data domain"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if there, err := f.onCluster(cmd, func(c *api.Client) error {
				if err := c.Revise(cmd.Context(), args[0], api.Revision{Epsilon: epsilon, Reason: reason}); err != nil {
					return err
				}
				return f.showClusterDomains(cmd, c, args[0])
			}); there {
				return err
			}
			facts, err := statedir.ReviseDomain(f.state, statedir.Revision{Domain: args[0], Epsilon: epsilon, Reason: reason})
			if err != nil {
				return err
			}
			return f.showSiteDomains(cmd, facts, facts.Text())
		},
	}
	f.registerBoth(cmd)
	cmd.Flags().Float64Var(&epsilon, "epsilon", 0, "the new ε, above the one before")
	cmd.Flags().StringVar(&reason, "reason", "", "why the budget is raised; it stays in the ledger, and stands in the statements of later runs")
	return cmd
}
