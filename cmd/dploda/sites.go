package main

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/setup/agreement"
	"github.com/dploda/dploda/internal/setup/draft"
	"github.com/dploda/dploda/internal/sites"
	"github.com/dploda/dploda/internal/sites/keystore"
	"github.com/dploda/dploda/internal/sites/lobby"
	"github.com/dploda/dploda/internal/statedir"
	"github.com/dploda/dploda/internal/storage/disk"
	"github.com/dploda/dploda/model/pretrained"
)

func newSites() *cobra.Command {
	cmd := parent("sites", "Train one model with other sites, while no image leaves its own",
		newSitesTrial(), newSitesHost(), newSitesJoin(), newSitesApprove(), newSitesContinue(), newSitesWithdraw())
	cmd.Long = `sites sets up a joint run. One site hosts it and the others join; each then approves
what came of that, and starts it with 'dploda run' or 'dploda submit'. All need a relay that they
can reach ('dploda relay'). docs/sites.md explains it, and 'dploda sites trial' shows it.`
	return cmd
}

// invitationVariable keeps an invitation off the command line.
const invitationVariable = "DPLODA_INVITATION"

// proposing is a site while it hosts or joins.
type proposing struct {
	draftFlags
	output
	lobby.Party
	site, token, state string

	draft *draft.Draft
	own   *config.RunSpec // as the draft's text has it
}

func (p *proposing) register(cmd *cobra.Command) {
	p.draftFlags.register(cmd)
	flags := cmd.Flags()
	flags.Lookup("name").Usage = "name of this site's data domain, and at the host of the run (default: the folder's)"
	flags.StringVar(&p.site, "site", "", "this site's `NAME`, which the others see")
	flags.StringVar(&p.state, "state", "", "the site's state folder, which keeps its key (default $XDG_STATE_HOME/dploda)")
	flags.BoolVar(&p.json, "json", false, "print the agreement (and notes) as JSON; what was found in the images goes into a file beside the config, as run.private.txt")
	flags.Func("map", "what the joint run calls a class, a category, a label or a value of this site, as `OWN=JOINT`; may be repeated (sites.names)", func(text string) error {
		own, joint, _ := strings.Cut(text, "=")
		if own == "" || joint == "" {
			return errors.New("it must be OWN=JOINT")
		}
		p.Names = append(p.Names, config.Name{Own: own, Joint: joint})
		return nil
	})
}

// begin checks the flags, and reads an invitation if there is one.
func (p *proposing) begin(cmd *cobra.Command) (err error) {
	switch {
	case !config.ValidName(p.site):
		return terminal.Usage(fmt.Errorf("--site must name this site to the others, in 1 to 64 letters, digits, dots, dashes and underscores, unlike %q", p.site))
	case p.Relay != "" && !config.ValidRelay(p.Relay):
		return terminal.Usage(errors.New("--relay must be " + config.RelayForm))
	case p.Nominal == 0:
		return terminal.Usage(errors.New("say with --nominal-size about how many images this site has, or people if images are grouped, in a number that anybody may know"))
	}
	if token := cmp.Or(p.token, os.Getenv(invitationVariable)); token != "" {
		if p.Invitation, err = lobby.ParseInvitation(token); err != nil {
			return terminal.Usage(err)
		}
	}
	p.Relay = cmp.Or(p.Relay, p.Invitation.Relay)
	rand.Read(p.Secret[:])
	if p.state, err = statedir.Dir(p.state); err != nil {
		return err
	}
	return p.check(cmd)
}

// survey reads the site's images as init does, and makes its proposal. host is nil at the host.
func (p *proposing) survey(cmd *cobra.Command, folder string, host *lobby.Proposal) (err error) {
	p.Options.Proposal = true
	p.Guest = host != nil
	if p.draft, err = p.newDraft(cmd, folder); err != nil {
		return err
	}
	if p.own, err = config.ParseRun(p.out, p.draft.Content, nil); err != nil {
		return err
	}
	var found []byte
	for line := range strings.SplitSeq(p.draft.Owner(), "\n") {
		found = fmt.Appendln(found, attributeFlags(cmd, line))
	}
	if !p.json {
		fmt.Fprintf(cmd.OutOrStdout(), "%s", found)
	} else if err := disk.Replace(strings.TrimSuffix(p.ContactSheet, ".png")+".txt", found, 0o600); err != nil {
		return err
	}
	propose := func(names config.Names) lobby.Proposal {
		classless := len(p.own.Data.ClassNames) == 1 && !p.draft.Found.HasClasses()
		return lobby.Propose(p.site, sites.PublicKeyOf(p.Secret), p.own, classless, names)
	}
	for _, n := range p.Names {
		if own := propose(nil).Names(); !slices.Contains(own, n.Own) && n.Own != p.own.Data.Table.Label {
			return terminal.Usage(fmt.Errorf("--map names %q, and this site has %q", n.Own, own))
		}
	}
	if host != nil {
		guessed := lobby.GuessNames(propose(p.Names), *host)
		p.Names = append(p.Names, slices.DeleteFunc(guessed, func(g config.Name) bool { // what the owner has said stands
			return slices.ContainsFunc(p.Names, func(n config.Name) bool { return n.Own == g.Own || n.Joint == g.Own })
		})...)
	}
	p.Party.Proposal = propose(p.Names)
	return p.confirmNames(cmd)
}

// confirmNames asks at a terminal, since the names were read off private files and cannot be taken back.
func (p *proposing) confirmNames(cmd *cobra.Command) error {
	if p.json || !term.IsTerminal(int(os.Stdin.Fd())) || !term.IsTerminal(int(os.Stderr.Fd())) {
		return nil
	}
	question := fmt.Sprintf("Whoever has the invitation will see these names, without noise: %q\nMay they be public?", p.Party.Proposal.Names())
	if yes, err := confirm(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), question); err != nil || yes {
		return err
	}
	return errors.New("nothing was sent: choose the names with --class, --label, --kind and --map")
}

func (p *proposing) tell(cmd *cobra.Command) func(string) {
	return func(text string) { p.note(cmd, terminal.Harmless(text)) }
}

// portable reports that a model has the same name on every machine.
func portable(name string) bool { return pretrained.IsBuiltin(name) || hub.IsRef(name) }

const jointHeader = `# This site's part of a joint run. 'dploda sites approve FILE' shows it, and 'dploda plan FILE' forecasts it.
# Its own are data, score, evaluate, workers, privacy.domain, sites.relay and the places of base and encoder.
# Any other change makes it another agreement, which the other sites do not have.
`

// compose returns the site's config, with the joint settings, and what it agrees to.
func (p *proposing) compose(cmd *cobra.Command, settings *config.RunSpec, section *config.Sites) ([]byte, *agreement.Agreement, error) {
	joint := *p.own
	joint.TakeSettings(settings)
	joint.Sites = section
	text := append([]byte(jointHeader), joint.Resolved()...)
	spec, err := config.ParseRun(p.out, text, nil)
	if err != nil {
		return nil, nil, fmt.Errorf("the joint settings make no config: %w", err)
	}
	// A carriage return in another site's text would begin a line of this config, such as its approval.
	if !bytes.Equal(spec.Resolved(), joint.Resolved()) {
		return nil, nil, errors.New("the joint settings have a name with control characters, which a config cannot hold: the site that has it must rename it, or use --map")
	}
	spec.Data.PlaceBeside(p.Beside)
	a, err := p.agreement(cmd, spec)
	if err != nil {
		return nil, nil, err
	}
	if p.draft.Image != a.Image() {
		return nil, nil, fmt.Errorf("this site's images are brought to the shape %v, and the joint run's have %v: name the host's base with --base", p.draft.Image, a.Image())
	}
	return text, a, nil
}

// agreement is that of a joint run's config, after the downloads that it needs.
func (o output) agreement(cmd *cobra.Command, spec *config.RunSpec) (*agreement.Agreement, error) {
	found := *spec
	found.Base = disk.Find(spec.Base, spec.Data.Beside)
	if _, err := o.download(cmd, &found.Base, hub.Base); err != nil {
		return nil, err
	}
	if err := o.downloadGuide(cmd, &found); err != nil {
		return nil, err
	}
	return agreement.Of(&found)
}

// keep stores the site's key and writes its config.
func (p *proposing) keep(section *config.Sites, text []byte) error {
	if err := (keystore.Store{State: p.state, Sites: section}).Create(p.Secret); err != nil {
		return err
	}
	return writeNew(p.out, withSchema(p.out, text), p.force)
}

// conclude shows the agreement, and what to do next.
func (p *proposing) conclude(cmd *cobra.Command, a *agreement.Agreement, notes []string) error {
	for _, note := range notes {
		p.tell(cmd)("note: " + note)
	}
	return p.show(cmd, a, fmt.Sprintf("\nwrote %s, %s%s", p.out, a.Text(), compareCodes(cmd, p.out)))
}

// compareCodes is the step that no program can take.
func compareCodes(cmd *cobra.Command, path string) string {
	return fmt.Sprintf("\nHear the code from each other site, by telephone or signed mail: only that shows that they have the same keys and settings. Then, with theirs:\n\n  dploda sites approve %s CODE%s\n",
		terminal.Quote(path), stateFlag(cmd))
}

// stateFlag repeats --state for the next command.
func stateFlag(cmd *cobra.Command) string {
	if f := cmd.Flags().Lookup("state"); f.Changed {
		return " --state " + terminal.Quote(f.Value.String())
	}
	return ""
}
