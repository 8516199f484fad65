package main

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/command/lobby"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites/transport"
)

type hostFlags struct {
	proposing
	sites, trusted int
	set            []string
}

func newSitesHost() *cobra.Command {
	var f hostFlags
	cmd := &cobra.Command{
		Use:   "host DIR --site NAME --sites K --relay URL --nominal-size N",
		Short: "Propose a joint run, and write this site's config for it",
		Long: `host reads a folder of images as init does, prints an invitation for the other sites, and waits
until they have joined. It then chooses the settings that init would choose for the images of all,
offers them to the others, and writes this site's config. The host decides ε, the method and the
size of the images. Nothing is spent, and the sites learn only each other's public settings.`,
		Args: oneArg("the folder of this site's images"),
		RunE: func(cmd *cobra.Command, args []string) error { return f.host(cmd, args[0]) },
	}
	f.register(cmd)
	f.registerMethod(cmd)
	flags := cmd.Flags()
	flags.IntVar(&f.sites, "sites", 0, "how many sites take part, this one among them")
	flags.IntVar(&f.trusted, "trusted", 0, "how many of them must add their part of the noise and keep it secret; with 1 each adds the whole noise (default: all but one)")
	flags.StringVar(&f.relay, "relay", "", "the `URL` at which all sites reach the relay, with the login that it prints, "+
		"such as ws://LOGIN@relay.example:7500")
	flags.StringVar(&f.token, "invitation", "", "an earlier invitation, whose guests then need not begin again; "+
		"without it the host makes a new one (default $"+invitationVariable+")")
	flags.StringArrayVar(&f.set, "set", nil, "change a joint setting, as `KEY=VALUE`, such as sample.images=5000; may be repeated")
	watchRepeats(cmd)
	return cmd
}

func (f *hostFlags) host(cmd *cobra.Command, folder string) error {
	if !cmd.Flags().Changed("trusted") {
		f.trusted = f.sites - 1
	}
	switch {
	case f.sites < 2 || f.sites > config.MaxSites:
		return terminal.Usage(terminal.Public(fmt.Errorf("--sites must say how many sites take part, from 2 to %d, not %d", config.MaxSites, f.sites)))
	case f.trusted < 1 || f.trusted > f.sites:
		return terminal.Usage(terminal.Public(fmt.Errorf("--trusted must lie from 1 to --sites, not %d", f.trusted)))
	}
	if err := f.begin(cmd); err != nil {
		return terminal.Public(err)
	}
	if f.relay == "" {
		return terminal.Usage(terminal.Public(errors.New("say with --relay where all sites reach the relay, such as " +
			"ws://LOGIN@relay.example:7500; 'dploda relay' starts one, and prints its address")))
	}
	overrides, err := f.overrides()
	if err != nil {
		return terminal.Usage(terminal.Public(err))
	}
	var run [16]byte
	rand.Read(run[:])
	release, err := f.claimState(run)
	if err != nil {
		return err
	}
	defer release()
	if err := f.survey(cmd, folder, run); err != nil {
		return err
	}
	if err := f.showSurvey(cmd); err != nil {
		return err
	}
	if f.invitation.Relay == "" {
		f.invite(cmd)
	}
	conn := &transport.Conn{Address: f.relay, Login: f.login}
	defer conn.Close()
	h := &lobby.Host{Invitation: f.invitation, Terms: f.terms(run), Transport: conn, Note: f.tell(cmd)}
	c, err := f.negotiate(cmd, h, overrides)
	if err != nil {
		return err
	}
	if err := f.keep(cmd.Context(), c); err != nil {
		h.Fail(cmd.Context())
		return err
	}
	if err := h.Conclude(cmd.Context()); err != nil {
		return terminal.Public(err)
	}
	return f.conclude(cmd, c)
}

// negotiate makes offers until all guests accept one.
func (f *hostFlags) negotiate(cmd *cobra.Command, h *lobby.Host, overrides config.Lookup) (*composed, error) {
	for {
		proposals, err := h.Collect(cmd.Context())
		if err != nil {
			return nil, terminal.Public(err)
		}
		settings, c, err := f.settle(cmd, h.Terms, proposals, overrides)
		if err != nil {
			h.Fail(cmd.Context())
			return nil, err
		}
		offer := &lobby.Offer{Proposals: proposals, Settings: offered(settings), Code: c.agreement.Code}
		if c.section.JointScore {
			offer.Score = settings.Score
		}
		if accepted, err := h.Offer(cmd.Context(), offer); accepted || err != nil {
			return c, terminal.Public(err)
		}
	}
}

// settle chooses the joint settings, and composes the host's config.
func (f *hostFlags) settle(
	cmd *cobra.Command, t lobby.Terms, proposals []lobby.Proposal, overrides config.Lookup,
) (*config.RunSpec, *composed, error) {
	m, err := f.merge(cmd.Context(), t, proposals)
	if err != nil {
		return nil, nil, terminal.Public(err)
	}
	if err := f.shareScore(m, overrides); err != nil {
		return nil, nil, err
	}
	settings, notes, err := f.draft.Settle(cmd.Context(), m.Sites, m.Colour(), m.Score)
	if err != nil {
		return nil, nil, err
	}
	if !cmd.Flags().Changed("name") { // the folder's name is the site's own
		settings.Name = "joint-" + t.Run[:8]
	}
	if settings, err = config.ParseRun("the joint settings", settings.Resolved(), overrides); err != nil {
		return nil, nil, terminal.Public(fmt.Errorf("--set, which works like a variable of the environment, gives no config: %w", err))
	}
	c, err := f.compose(cmd, settings, m)
	if err != nil {
		return nil, nil, terminal.Public(err)
	}
	c.notes = append(notes, c.notes...)
	return settings, c, nil
}

// shareScore gives the run one score over all sites, if they have enough units and each will train a classifier.
func (f *hostFlags) shareScore(m *lobby.Merged, overrides config.Lookup) error {
	classifiers, set := overrides(config.Variable("evaluate.classifiers"))
	if !m.MayShareScore() || set && strings.Trim(classifiers, "[] ") == "" {
		return nil
	}
	score, err := f.draft.JointScore(*m.Sites, m.Size())
	if err != nil {
		return err
	}
	return m.ShareScore(score)
}

// invite makes the invitation, and prints it.
func (f *hostFlags) invite(cmd *cobra.Command) {
	if token := os.Getenv(transport.LoginVariable); !strings.Contains(token, ":") { // USER:PASSWORD may be this site's own
		f.login = cmp.Or(token, f.login)
	}
	f.invitation = lobby.NewInvitation(f.relay, f.login)
	if f.json {
		(&jsonLines{cmd.ErrOrStderr()}).write(map[string]string{"event": "invitation", "text": f.invitation.Token()})
		return
	}
	fmt.Fprintf(cmd.OutOrStdout(), "Give each other site this command, and nobody else:\n\n"+
		"  dploda sites join DIR --site NAME --nominal-size N --invitation %s\n\n", f.invitation.Token())
}

func (f *hostFlags) terms(run [16]byte) lobby.Terms {
	t := lobby.Terms{
		Run: hex.EncodeToString(run[:]), Sites: f.sites, Trusted: f.trusted, Epsilon: f.Epsilon, Method: f.Method,
		OwnEncoder: f.Encoder != "" && f.EncoderName == "", Grey: f.Channels == dataset.Grey, Box: f.draft.Box,
		Host: f.party.Proposal,
	}
	if portable(f.own.Base) {
		t.Base = f.own.Base
	}
	return t
}

// offered returns the settings that the host sends to its guests, without this site's paths.
func offered(settings *config.RunSpec) *config.RunSpec {
	joint := new(config.RunSpec)
	if joint.TakeSettings(settings); !portable(joint.Base) {
		joint.Base = ""
	}
	if !portable(joint.Encoder()) {
		joint.NameEncoder("the host's folder")
	}
	return joint
}

// settable are the sections that --set may change. The others follow from flags and proposals.
var settable = []string{"seed", "mixture", "guide", "regions", "labels", "adapter", "finetune", "sample", "evaluate"}

// overrides gives --set the form of an environment.
func (f *hostFlags) overrides() (config.Lookup, error) {
	defaults, _, _ := config.Defaults()
	values := map[string]string{}
	for _, text := range f.set {
		key, value, ok := strings.Cut(text, "=")
		section, _, _ := strings.Cut(key, ".")
		known := slices.ContainsFunc(config.Keys(defaults), func(k config.Key) bool { return k.Path == key && k.Section() == nil })
		if !ok || !known || !slices.Contains(settable, section) {
			return nil, fmt.Errorf("--set takes KEY=VALUE, with a key of %s, unlike %q", strings.Join(settable, ", "), text)
		}
		values[config.Variable(key)] = value
	}
	return func(name string) (string, bool) {
		value, ok := values[name]
		return value, ok
	}, nil
}
