package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/command/lobby"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/hub"
	"github.com/dploda/dploda/internal/network/sites/transport"
	"github.com/dploda/dploda/internal/run/keystore"
	"github.com/dploda/dploda/internal/run/setup/agreement"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/model/pretrained"
)

func newSites() *cobra.Command {
	cmd := parent("sites", "Train one model with other sites, while no image leaves its own",
		newSitesTrial(), newSitesHost(), newSitesJoin(), newSitesRename(), newSitesApprove(), newSitesAllow(), newSitesContinue(),
		newSitesWithdraw())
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
	site, token, state string
	mappings           []string
	ownScore           bool
	relay, login       string // as this site reaches it

	invitation lobby.Invitation
	cluster    clusterFlags
	key        siteKey
	party      lobby.Party
	draft      *draft.Draft
	own        *config.RunSpec // as the draft's text has it
}

func (p *proposing) register(cmd *cobra.Command) {
	p.draftFlags.register(cmd)
	flags := cmd.Flags()
	flags.Lookup("name").Usage = "name of this site's data domain (default: the folder's). If the host gives it, it " +
		"also names the run, and the other sites see it"
	flags.StringVar(&p.site, "site", "", "this site's `NAME`, which the others see")
	flags.StringVar(&p.state, "state", "", "the state folder of a site without a cluster, which keeps its key "+
		"(default $XDG_STATE_HOME/dploda)")
	p.cluster.registerAddress(cmd)
	flags.BoolVar(&p.json, "json", false, "print the agreement (and notes) as JSON; what was found in the images goes "+
		"into a file beside the config, as run.private.txt")
	flags.StringArrayVar(&p.mappings, "map", nil, "what the joint run calls a class, a category, a label or a value of "+
		"this site, as `[COLUMN:]OWN=JOINT`; OWN=OWN keeps it apart from similar names; may be repeated (sites.names)")
	flags.BoolVar(&p.ownScore, "own-score", false, "take part in no score over all sites; each site that is large enough "+
		"then has its own, and none waits for another after training")
}

// begin checks the flags, and reads an invitation if there is one.
func (p *proposing) begin(cmd *cobra.Command) (err error) {
	p.relay, p.login = transport.SplitLogin(p.relay)
	switch {
	case !config.ValidName(p.site):
		return terminal.Usage(fmt.Errorf("--site must name this site to the others, in 1 to 64 letters, digits, dots, "+
			"dashes and underscores, unlike %q", p.site))
	case p.relay != "" && !config.ValidRelay(p.relay):
		return terminal.Usage(errors.New("--relay must be a URL such as ws://HOST:PORT or ws://LOGIN@HOST:PORT, " +
			"with the scheme ws, wss, nats or tls"))
	case p.Nominal == 0:
		return terminal.Usage(errors.New("give this site's rough number of images with --nominal-size, or its number of people if " +
			"images are grouped. That number will be public"))
	}
	if token := cmp.Or(p.token, os.Getenv(invitationVariable)); token != "" {
		if p.invitation, err = lobby.ParseInvitation(token); err != nil {
			return terminal.Usage(err)
		}
	}
	p.relay = cmp.Or(p.relay, p.invitation.Relay)
	p.login = cmp.Or(p.login, p.invitation.Login)
	if err := p.chooseKey(cmd); err != nil {
		return err
	}
	return p.check(cmd)
}

// claimState keeps a second site of the same run out of this site's state folder, where they would share a ledger.
func (p *proposing) claimState(run [16]byte) (release func(), _ error) {
	if err := disk.MakePrivate(p.state); err != nil {
		return nil, err
	}
	lock, err := disk.TryLock(filepath.Join(p.state, fmt.Sprintf("proposal-%x.lock", run)), 0o600)
	if errors.Is(err, disk.ErrLocked) {
		err = terminal.Usage(terminal.Public(fmt.Errorf("another process proposes this run from the state folder %s: stop it or, if it "+
			"is another site, give each site its own with --state", p.state)))
	}
	if err != nil {
		return nil, err
	}
	return func() {
		lock.Close()
		os.Remove(lock.Name())
	}, nil
}

// survey reads the site's images as init does, and describes them for the other sites.
func (p *proposing) survey(cmd *cobra.Command, folder string, run [16]byte) (err error) {
	p.Options.Proposal = true
	if p.draft, err = p.newDraft(cmd, folder); err != nil {
		return err
	}
	if p.own, err = config.ParseRun(p.out, p.draft.Content, nil); err != nil {
		return err
	}
	key, err := p.key.Public(cmd.Context(), run)
	if err != nil {
		return err
	}
	own := lobby.Describe(p.own)
	own.Name = p.site
	own.Key = key.String()
	own.OwnScore = p.ownScore
	own.Colour = p.draft.Image[0] == 3
	if p.party, err = lobby.NewParty(own, p.mappings); err != nil {
		return terminal.Usage(terminal.Public(fmt.Errorf("--map: %w", err)))
	}
	return nil
}

// showSurvey tells the owner what was found in the images, and what of it the others will see.
func (p *proposing) showSurvey(cmd *cobra.Command) error {
	writeKinds("warning", p.draft.Kinds())
	found := []byte(withFlags(cmd, p.draft.Owner(), p.draft.Found.People) + "\n")
	if p.json {
		return disk.Replace(strings.TrimSuffix(p.ContactSheet, ".png")+".txt", found, 0o600)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s", found)
	return p.confirmNames(cmd)
}

// confirmNames asks at a terminal, since the names were read off private files and cannot be taken back.
func (p *proposing) confirmNames(cmd *cobra.Command) error {
	if !canAsk() {
		return nil
	}
	question := fmt.Sprintf("Whoever has the invitation will see these names, without noise: %q\nMay they be public?", p.party.Proposal.Names())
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

// merge merges the proposals, and adds to the section sites what is this site's own.
func (p *proposing) merge(ctx context.Context, t lobby.Terms, proposals []lobby.Proposal) (*lobby.Merged, error) {
	m, err := p.party.Merge(t, proposals)
	if err != nil {
		return nil, err
	}
	wrapped, err := p.key.Wrap(ctx, m.Sites.ID(), p.invitation.GroupKey(t.Run))
	m.Sites.GroupKey = hex.EncodeToString(wrapped[:])
	m.Sites.Relay = p.relay
	return m, err
}

// A composed config is the site's part of an offer, before it is written.
type composed struct {
	text      []byte
	section   *config.Sites
	agreement *agreement.Agreement
	notes     []string
}

// compose returns the site's config, with the joint settings, and what it agrees to.
func (p *proposing) compose(cmd *cobra.Command, settings *config.RunSpec, m *lobby.Merged) (*composed, error) {
	joint := *p.own
	joint.TakeSettings(settings)
	joint.Sites = m.Sites
	if m.Score != nil && !joint.ScoresTestImages() {
		joint.Score = m.Score
	}
	if m.Colour() && !p.party.Proposal.Colour {
		joint.Data.Transform.Channels = dataset.RGB
	}
	text := append([]byte(jointHeader), joint.Resolved()...)
	spec, err := config.ParseRun(p.out, text, nil)
	if err != nil {
		return nil, fmt.Errorf("the joint settings make no config: %w", err)
	}
	// A carriage return in another site's text would begin a line of this config, such as its approval.
	if !bytes.Equal(spec.Resolved(), joint.Resolved()) {
		return nil, errors.New("the joint settings have a name with control characters, which a config cannot hold: the site that has it must rename it, or use --map")
	}
	spec.Data.PlaceBeside(p.Beside)
	a, err := p.agreement(cmd, spec)
	if err != nil {
		return nil, err
	}
	own := p.draft.Image
	if m.Colour() {
		own[0] = 3
	}
	if own != a.Image() {
		return nil, fmt.Errorf("this site's images are brought to the shape %v, and the joint run's have %v: name the host's base with --base", own, a.Image())
	}
	return &composed{text, m.Sites, a, m.Differences()}, nil
}

// agreement downloads the models that a joint run's config names, and returns its agreement.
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

// keep stores the site's key and login, and writes its config.
func (p *proposing) keep(ctx context.Context, c *composed) error {
	if err := p.key.Keep(ctx, c.section); err != nil {
		return err
	}
	if err := (keystore.Store{State: p.state, Sites: c.section}).KeepLogin(p.login); err != nil {
		return err
	}
	return writeNew(p.out, withSchema(p.out, c.text), p.force)
}

// conclude shows the agreement, and what to do next.
func (p *proposing) conclude(cmd *cobra.Command, c *composed) error {
	for _, note := range c.notes {
		p.tell(cmd)("note: " + note)
	}
	next := compareCodes(cmd, p.out, c.section)
	return p.show(cmd, c.agreement, fmt.Sprintf("\nwrote %s, %s%s", p.out, c.agreement.Text(), next))
}

// compareCodes describes the step that no program can take.
func compareCodes(cmd *cobra.Command, path string, s *config.Sites) string {
	text := fmt.Sprintf("\nHear the code from each other site, by telephone or signed mail: only that shows that they "+
		"have the same keys and settings. Then, with theirs:\n\n  dploda sites approve %s CODE%s\n",
		terminal.Quote(path), stateFlag(cmd))
	if !s.Hosts() {
		text += "\nUnless its data domain has a budget, this site states its own: 'dploda sites approve … --epsilon E'.\n"
	}
	return text
}

// stateFlag repeats --state for the next command.
func stateFlag(cmd *cobra.Command) string {
	if f := cmd.Flags().Lookup("state"); f.Changed {
		return " --state " + terminal.Quote(f.Value.String())
	}
	return ""
}
