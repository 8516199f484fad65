package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/command/lobby"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites/transport"
	"github.com/dploda/dploda/internal/system/disk"
)

type joinFlags struct {
	proposing
	ownBase bool
}

func newSitesJoin() *cobra.Command {
	var f joinFlags
	cmd := &cobra.Command{
		Use:   "join DIR --site NAME --nominal-size N --invitation TOKEN",
		Short: "Answer a host's invitation, and write this site's config",
		Long: `join reads a folder of images as init does, and proposes it to the host: the site's name and key,
its nominal size, its window, and the names of its classes, labels and categories. It waits until
all sites have joined, merges their proposals, and writes this site's config with the host's settings.
Nothing is spent, and joining approves nothing.

How files become pixels is this site's own: its window, margins, background and --fill. Names that
differ between sites only in spelling are taken for the same, and shown. Where names may or may not
mean the same, the host refuses and says which --map decides it; the other sites go on waiting.`,
		Args: oneArg("the folder of this site's images"),
		RunE: func(cmd *cobra.Command, args []string) error { return f.join(cmd, args[0]) },
	}
	f.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.token, "invitation", "", "what 'dploda sites host' printed (default $"+invitationVariable+")")
	flags.StringVar(&f.relay, "relay", "", "the `URL` at which this site reaches the relay (default: the invitation's)")
	flags.StringVar(&f.Base, "base", "", "this site's copy of the host's base, if that is a folder")
	flags.StringVar(&f.Encoder, "encoder", "", "this site's copy of the host's encoder, in the place of a download")
	flags.StringVar(&f.Channels, "channels", "", "declare this site's images grey or rgb; the run is in colour if those "+
		"of one site are, unless the host declares it grey (default: read off the images)")
	flags.BoolVar(&f.Fill, "fill", false, "fill the frame with each image and crop its centre, in the place of margins "+
		"(data.transform.fill)")
	watchRepeats(cmd)
	return cmd
}

func (f *joinFlags) join(cmd *cobra.Command, folder string) error {
	if err := f.begin(cmd); err != nil {
		return terminal.Public(err)
	}
	if f.invitation.Relay == "" {
		return terminal.Usage(terminal.Public(errors.New("give the host's invitation with --invitation, or in " + invitationVariable)))
	}
	conn := &transport.Conn{Address: f.relay, Login: f.login}
	defer conn.Close()
	for {
		g := &lobby.Guest{Invitation: f.invitation, Transport: conn, Note: f.tell(cmd)}
		attempt := *f // which follows one host's terms
		if err := attempt.visit(cmd, folder, g); !errors.Is(err, lobby.ErrNewTerms) {
			return err
		}
		f.tell(cmd)(lobby.ErrNewTerms.Error())
	}
}

// visit proposes the site under the host's terms, and writes its config once all sites have accepted an offer.
func (f *joinFlags) visit(cmd *cobra.Command, folder string, g *lobby.Guest) error {
	ctx := cmd.Context()
	terms, err := g.Terms(ctx)
	if err != nil {
		return terminal.Public(err)
	}
	release, err := f.claimState(terms.ID())
	if err != nil {
		return err
	}
	defer release()
	f.tell(cmd)(fmt.Sprintf("site %s hosts a run of %d sites at ε %g, with the classes %q",
		terms.Host.Name, terms.Sites, terms.Epsilon, terms.Host.Classes))
	if err := f.surveyUnder(cmd, folder, terms); err != nil {
		return err
	}
	var c *composed
	err = g.Propose(ctx, f.party.Proposal, func(o *lobby.Offer) (err error) {
		c, err = f.take(cmd, terms, o)
		return err
	})
	if err != nil {
		return terminal.Public(err)
	}
	err = f.keep(ctx, c)
	g.Answer(ctx, err == nil)
	if err != nil {
		return err
	}
	return f.conclude(cmd, c)
}

// surveyUnder reads the site's images for the run of these terms.
func (f *joinFlags) surveyUnder(cmd *cobra.Command, folder string, t lobby.Terms) error {
	declaredGrey := f.Channels == dataset.Grey
	if err := f.follow(t); err != nil {
		return terminal.Usage(terminal.Public(err))
	}
	if err := f.survey(cmd, folder, t.ID()); err != nil {
		return err
	}
	if f.followClassColumn(t.Host) {
		if err := f.survey(cmd, folder, t.ID()); err != nil {
			return err
		}
	}
	if !f.party.Proposal.Colour && f.draft.HasColour() && !declaredGrey {
		return terminal.Usage(terminal.Public(errors.New("this site's images are in colour, and the host has chosen grey ones, with " +
			"--channels or by its base: ask for a run in colour, or give --channels grey if the colours may be lost")))
	}
	if err := f.checkWindow(t.Host.Window); err != nil {
		return terminal.Usage(terminal.Public(err))
	}
	return f.showSurvey(cmd)
}

// follow takes from the terms what decides the result. How files become pixels stays the site's own.
func (f *joinFlags) follow(t lobby.Terms) error {
	f.ownBase = f.Base != ""
	switch {
	case !f.ownBase && !portable(t.Base):
		return errors.New("the host's base is a folder: name this site's copy with --base")
	case t.OwnEncoder && f.Encoder == "":
		return errors.New("the host's encoder is a folder: name this site's copy with --encoder")
	case t.Grey && f.Channels == dataset.RGB:
		return errors.New("the host has declared the run grey: leave --channels out, or ask for a run in colour")
	case t.Grey:
		f.Channels = dataset.Grey
	case t.Host.Colour:
		f.Channels = dataset.RGB
	}
	f.Base = cmp.Or(f.Base, t.Base)
	f.Epsilon = t.Epsilon
	f.Method = t.Method
	f.Resize = t.Box
	f.Guest = true
	return nil
}

// followClassColumn gives the part of the classes to the column that has it at the host, wherever it stands in this
// site's table. It reports whether the images must be read again for that.
func (f *joinFlags) followClassColumn(host lobby.Proposal) bool {
	p, known := f.party.Proposal, *f.Known
	i := slices.IndexFunc(p.Attributes, func(c attributes.Column) bool { return lobby.Alike(c.Name, host.Label) })
	switch {
	case known.Classes != nil || known.Labels.Columns == nil:
		return false
	case i >= 0:
		known.Labels.Columns = append([]string{f.own.Data.Attributes[i].Name}, known.Labels.Columns...)
	case host.Classless && host.HasAttribute(p.Label): // a column with declared values gives no classes
		column := attributes.Column{Name: f.own.Data.Table.Label, Values: f.own.Data.ClassNames}
		known.Labels.Declared = append(slices.Clip(known.Labels.Declared), column)
	default:
		return false
	}
	f.Known = &known
	return true
}

// checkWindow refuses to guess a fixed window beside another. Only CT gets one unasked, and its window chooses the tissue.
func (f *joinFlags) checkWindow(hosts string) error {
	own := f.own.Data.Transform.Window
	if _, _, fixed := own.Values(); !fixed || f.Window != "" || hosts == "" || hosts == string(own) {
		return nil
	}
	return fmt.Errorf("this site's images look like CT, and would get the window %s, where the host has %s: give "+
		"--window=%[2]s if all sites are to show the same tissue, or else this site's own", own, terminal.Harmless(hosts))
}

// take composes the site's config, if the offer is what the terms promised and this program makes the same of it.
func (f *joinFlags) take(cmd *cobra.Command, t lobby.Terms, o *lobby.Offer) (*composed, error) {
	m, err := f.merge(cmd.Context(), t, o.Proposals)
	if err != nil {
		return nil, err
	}
	if err := m.ShareScore(o.Score); err != nil {
		return nil, err
	}
	s := new(config.RunSpec)
	if s.TakeSettings(o.Settings); f.ownBase {
		s.Base = f.own.Base
	}
	switch {
	case s.Privacy.Epsilon != t.Epsilon:
		return nil, fmt.Errorf("the host announced ε %g, and offers %g", t.Epsilon, s.Privacy.Epsilon)
	case !f.ownBase && !portable(s.Base), s.Encoder() != "" && f.Encoder == "" && !portable(s.Encoder()):
		return nil, errors.New("the host's settings name a folder: name this site's copy with --base or --encoder")
	case f.Encoder != "":
		folder, err := disk.Abs(f.Encoder)
		if err != nil {
			return nil, err
		}
		s.NameEncoder(cmp.Or(f.EncoderName, folder))
	}
	c, err := f.compose(cmd, s, m)
	if err != nil {
		return nil, err
	}
	if c.agreement.Code != o.Code {
		return nil, errors.New("this site derives another agreement from the settings than the host does: use the same version of dploda, the same base and the same encoder at all sites")
	}
	return c, nil
}
