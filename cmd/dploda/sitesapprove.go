package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/setup/agreement"
	"github.com/dploda/dploda/internal/statedir"
	"github.com/dploda/dploda/internal/storage/disk"
)

func newSitesApprove() *cobra.Command {
	var f siteFlags
	cmd := &cobra.Command{
		Use:   "approve CONFIG [CODE]",
		Short: "Show a joint run, and approve it by the code that the other sites have",
		Long: `approve shows the sites of a joint run, its budget, against whom ε holds, what joining gains,
and the code of the agreement. The code is a hash of the sites' keys, the settings, the base and the
mechanisms, as this site's own program derives them.

Hear the code from each other site, by another channel than the relay. Given that code, approve
writes it into the config as sites.approved, without which no run begins. It also registers the
site's data domain with the run's budget, unless the domain has one.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return oneArg("the config that 'dploda sites host' or 'join' wrote")(cmd, args)
			}
			return nil // a code may come in several words
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			spec, err := loadJoint(args[0])
			if err != nil {
				return err
			}
			f.tellOverrides(cmd, spec.Overrides)
			a, err := f.agreement(cmd, spec)
			switch {
			case err != nil:
				return err
			case len(args) == 1 && a.Approved:
				return f.show(cmd, a, a.Text())
			case len(args) == 1:
				return f.show(cmd, a, a.Text()+compareCodes(cmd, args[0]))
			case plainCode(strings.Join(args[1:], "")) != plainCode(a.Code):
				return fmt.Errorf("that is not the code of this site's agreement, %s: unless it was misheard, the sites have different keys or settings, and somebody may stand between them. Nothing is approved", a.Code)
			}
			return f.approve(cmd, args[0], spec, a)
		},
	}
	f.registerBoth(cmd)
	return cmd
}

func loadJoint(path string) (*config.RunSpec, error) {
	spec, err := config.LoadRun(path)
	if err == nil && spec.Sites == nil {
		err = fmt.Errorf("%s is the config of one site: 'dploda sites host' or 'dploda sites join' writes that of a joint run", path)
	}
	if err != nil {
		return nil, terminal.Usage(err)
	}
	return spec, nil
}

// plainCode reads the digits that base32 lacks as the letters that they look like.
func plainCode(code string) string {
	return strings.NewReplacer("-", "", " ", "", "0", "O", "1", "I", "8", "B").Replace(strings.ToUpper(code))
}

func (f *siteFlags) approve(cmd *cobra.Command, path string, spec *config.RunSpec, a *agreement.Agreement) error {
	done, err := f.ensureDomain(cmd, spec)
	if err != nil {
		return err
	}
	if err := writeApproval(path, a.Code); err != nil {
		return err
	}
	a.Approved = true
	next := "run " + terminal.Quote(path) + stateFlag(cmd)
	if len(f.addresses) > 0 && f.state == "" {
		next = "submit " + terminal.Quote(path) + " --wait"
	}
	return f.show(cmd, a, fmt.Sprintf("%s%s\nEach site now starts it. Nothing is spent until all have:\n\n  dploda %s\n", a.Text(), done, next))
}

// ensureDomain registers the run's data domain unless it is there, and says which.
func (f *siteFlags) ensureDomain(cmd *cobra.Command, spec *config.RunSpec) (string, error) {
	p := spec.Privacy
	events, where, err := f.readLedger(cmd)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	known, err := ledger.Replay(events)
	if err != nil {
		return "", err
	}
	if d, ok := known.View().Domain(p.Domain); ok {
		return fmt.Sprintf("The data domain %s in %s keeps its budget of ε %g; 'dploda plan' says whether that allows the run.\n", p.Domain, where, d.Budget.Epsilon()), nil
	}
	domain := statedir.DomainSpec{Name: p.Domain, Epsilon: p.Epsilon, Delta: p.Delta, Unit: ledger.UnitImage.String(), Adjacency: p.Adjacency}
	if spec.Data.Grouped() {
		domain.Unit = ledger.UnitGroup.String()
	}
	done := fmt.Sprintf("The data domain %s is now registered in %s. This run takes all of its budget.\n", p.Domain, where)
	if warning := f.aboutOtherDomains(cmd, p.Domain); warning != "" {
		done += warning + "\n"
	}
	_, err = f.registerDomain(cmd, domain)
	return done, err
}

var (
	approvalLine = regexp.MustCompile(`(?m)^[ \t]+approved:.*\n?`)
	selfLine     = regexp.MustCompile(`(?m)^([ \t]+)self:`)
)

// writeApproval changes one line, and keeps the owner's comments.
func writeApproval(path, code string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	text = selfLine.ReplaceAll(approvalLine.ReplaceAll(text, nil), []byte("${1}approved: "+code+"\n${0}"))
	if spec, err := config.ParseRun(path, text, nil); err != nil || spec.Sites.Approved != code {
		return fmt.Errorf("%s has a form in which the approval cannot be written: set sites.approved to %s yourself", path, code)
	}
	return disk.Replace(path, text, info.Mode().Perm())
}
