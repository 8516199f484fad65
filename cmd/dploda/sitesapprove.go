package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/command/lobby"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites/transport"
	"github.com/dploda/dploda/internal/run/keystore"
	"github.com/dploda/dploda/internal/run/setup/agreement"
	"github.com/dploda/dploda/internal/run/statedir"
)

type approveFlags struct {
	siteFlags
	epsilon, delta float64 // of the site's own budget; 0: not stated
}

func newSitesApprove() *cobra.Command {
	var f approveFlags
	cmd := &cobra.Command{
		Use:   "approve CONFIG [CODE]",
		Short: "Show a joint run, and approve it by the code that the other sites have",
		Long: `approve shows the sites of a joint run, its budget, against whom ε holds, what joining gains,
and the code of the agreement. The code is a hash of the sites' keys, the settings, the base and the
mechanisms, as this site's own program derives them.

Hear the code from each other site, by another channel than the relay. Given that code, approve
writes it into the config as sites.approved, without which no run begins.

The site's budget is its own. If its data domain is not registered, approve registers it with
--epsilon and --delta, and refuses a run that needs more. Without these it approves at most what init
would spend unasked, ε 8 at δ 1e-5, and registers no more than the run needs.`,
		Args: configAndCode,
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
				return f.show(cmd, a, a.Text()+compareCodes(cmd, args[0], spec.Sites))
			}
			if err := compareCode(strings.Join(args[1:], ""), a.Code); err != nil {
				return fmt.Errorf("%w. Nothing is approved", err)
			}
			return f.approve(cmd, args[0], spec, a)
		},
	}
	f.registerBoth(cmd)
	cmd.Flags().Float64Var(&f.epsilon, "epsilon", 0, "this site's budget for all runs on these images "+
		"(default: the run's, if that is at most 8 or this site's own choice)")
	cmd.Flags().Float64Var(&f.delta, "delta", 0, "δ of that budget "+
		"(default: the run's, if that is at most 1e-5 or this site's own choice)")
	return cmd
}

// configAndCode takes a config, and a code that may come in several words.
func configAndCode(cmd *cobra.Command, args []string) error {
	return oneArg("the config that 'dploda sites host' or 'join' wrote")(cmd, args[:min(len(args), 1)])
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

// plainCode drops a code's hyphens, and reads the digits that base32 lacks as the letters that they look like.
func plainCode(code string) string {
	plain := strings.NewReplacer("-", "", ".", "", ",", "", "0", "O", "1", "I", "8", "B")
	return plain.Replace(strings.ToUpper(lobby.Retype(code)))
}

var base32Text = regexp.MustCompile(`^[A-Z2-7]*$`)

// compareCode tells a code that was copied badly from that of another agreement, which alone is a reason for alarm.
func compareCode(heard, own string) error {
	switch given, want := plainCode(heard), plainCode(own); {
	case given == want:
		return nil
	case !base32Text.MatchString(given):
		return fmt.Errorf("%q is not the code: it has a character that no code has, so type it again", heard)
	case len(given) != len(want):
		return fmt.Errorf("that is not the code: it has %d characters beside its hyphens, and a code has %d",
			len(given), len(want))
	}
	return fmt.Errorf("that is not the code of this site's agreement, %s: unless it was misheard, the sites have "+
		"different keys or settings, and somebody may stand between them", own)
}

// What a site spends unasked, as with init.
const usualEpsilon, usualDelta = 8, 1e-5

// budget returns the ε and δ of a new data domain: those that the site has stated, or else the run's. It refuses a
// run that needs more than the site has stated, or than is usual. A host has stated the run's.
func (f *approveFlags) budget(spec *config.RunSpec) (epsilon, delta float64, _ error) {
	run := spec.Privacy
	for _, b := range []struct {
		flag, symbol          string
		needed, stated, usual float64
	}{{"--epsilon", "ε", run.Epsilon, f.epsilon, usualEpsilon}, {"--delta", "δ", run.Delta, f.delta, usualDelta}} {
		switch {
		case b.stated != 0 && !(b.needed <= b.stated):
			return 0, 0, fmt.Errorf("the run needs %s %g, and this site's %s is %g: ask the host for a run that needs less",
				b.symbol, b.needed, b.flag, b.stated)
		case b.stated == 0 && b.needed > b.usual && !spec.Sites.Hosts():
			return 0, 0, fmt.Errorf("the host has chosen %s %g, which protects less than the usual %g, and this site has "+
				"stated no budget: give its own with %s, or ask the host for a run that needs less",
				b.symbol, b.needed, b.usual, b.flag)
		}
	}
	return cmp.Or(f.epsilon, run.Epsilon), cmp.Or(f.delta, run.Delta), nil
}

func (f *approveFlags) approve(cmd *cobra.Command, path string, spec *config.RunSpec, a *agreement.Agreement) error {
	done, err := f.ensureDomain(cmd, spec)
	if err != nil {
		return fmt.Errorf("%w. Nothing is approved", err)
	}
	if err := setInSites(path, "the approval", "approved", a.Code, func(s *config.Sites) bool { return s.Approved == a.Code }); err != nil {
		return err
	}
	a.Approved = true
	if len(f.addresses) > 0 && f.state == "" {
		done += aboutClustersLogin(spec.Sites)
		done += "The cluster takes the run once an administrator has heard the code, too, and has allowed it on a " +
			"coordinator's machine: 'dploda sites allow CONFIG CODE'.\n"
	}
	return f.show(cmd, a, fmt.Sprintf("%s%s\nEach site now starts it. Nothing is spent until all have:\n\n  dploda %s\n", a.Text(), done, f.startCommand(cmd, path)))
}

// aboutClustersLogin says where the coordinators find the relay's login, which a job must not carry into the raft log.
func aboutClustersLogin(s *config.Sites) string {
	state, err := statedir.Dir("")
	store := keystore.Store{State: state, Sites: s}
	if err != nil || store.Login() == "" {
		return ""
	}
	return fmt.Sprintf("The relay has a login, which is in %s. Every coordinator needs it in %s.\n",
		store.LoginFile(), transport.LoginVariable)
}

// ensureDomain registers the run's data domain unless it is there, and says which.
func (f *approveFlags) ensureDomain(cmd *cobra.Command, spec *config.RunSpec) (string, error) {
	p := spec.Privacy
	events, where, err := f.readLedger(cmd)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	known, err := ledger.Replay(events)
	if err != nil {
		return "", err
	}
	epsilon, delta, refusal := f.budget(spec)
	if d, ok := known.View().Domain(p.Domain); ok {
		if refusal != nil && f.epsilon+f.delta != 0 {
			return "", refusal
		}
		f.unused(cmd, "the data domain has its budget, which 'dploda domain revise' changes", "epsilon", "delta")
		return fmt.Sprintf("The data domain %s in %s keeps its budget of ε %g; 'dploda plan' says whether that allows the run.\n", p.Domain, where, d.Budget.Epsilon()), nil
	}
	if refusal != nil {
		return "", refusal
	}
	domain := statedir.DomainSpec{Name: p.Domain, Epsilon: epsilon, Delta: delta, Unit: ledger.UnitImage.String(), Adjacency: p.Adjacency}
	if spec.Data.Grouped() {
		domain.Unit = ledger.UnitGroup.String()
	}
	done := fmt.Sprintf("The data domain %s is now registered in %s, with a budget of ε %g, of which this run needs %g.\n",
		p.Domain, where, epsilon, p.Epsilon)
	if warning := f.aboutOtherDomains(cmd, p.Domain); warning != "" {
		done += warning + "\n"
	}
	_, err = f.registerDomain(cmd, domain)
	return done, err
}

var selfLine = regexp.MustCompile(`(?m)^([ \t]+)self:`)

// setInSites changes the line of one key in a config's section sites, and keeps the owner's comments. took reports
// whether the section has the value then.
func setInSites(path, what, key, value string, took func(*config.Sites) bool) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text = regexp.MustCompile(`(?m)^[ \t]+`+key+`:.*\n?`).ReplaceAll(text, nil)
	text = selfLine.ReplaceAll(text, []byte("${1}"+key+": "+value+"\n${0}"))
	if spec, err := config.ParseRun(path, text, nil); err != nil || !took(spec.Sites) {
		return fmt.Errorf("%s has a form in which %s cannot be written: set sites.%s to %s yourself", path, what, key, value)
	}
	return replaceConfig(path, text)
}
