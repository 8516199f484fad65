package main

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/setup/agreement"
	"github.com/dploda/dploda/internal/sites/lobby"
	"github.com/dploda/dploda/internal/sites/transport"
	"github.com/dploda/dploda/internal/storage/disk"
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

Names that differ from the host's only in case, spaces or a number in front are taken for the same,
and shown. --map names others.`,
		Args: oneArg("the folder of this site's images"),
		RunE: func(cmd *cobra.Command, args []string) error { return f.join(cmd, args[0]) },
	}
	f.register(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.token, "invitation", "", "what 'dploda sites host' printed (default $"+invitationVariable+")")
	flags.StringVar(&f.Relay, "relay", "", "the `URL` at which this site reaches the relay (default: the invitation's)")
	flags.StringVar(&f.Base, "base", "", "this site's copy of the host's base, if that is a folder")
	flags.StringVar(&f.Encoder, "encoder", "", "this site's copy of the host's encoder, in the place of a download")
	watchRepeats(cmd)
	return cmd
}

func (f *joinFlags) join(cmd *cobra.Command, folder string) error {
	if err := f.begin(cmd); err != nil {
		return err
	}
	if f.Invitation.Relay == "" {
		return terminal.Usage(errors.New("give the host's invitation with --invitation, or in " + invitationVariable))
	}
	conn := &transport.Conn{Address: f.Relay}
	defer conn.Close()
	g := &lobby.Guest{Invitation: f.Invitation, Transport: conn, Note: f.tell(cmd)}
	terms, err := g.Terms(cmd.Context())
	if err != nil {
		return err
	}
	if err := f.follow(terms); err != nil {
		return terminal.Usage(err)
	}
	f.tell(cmd)(fmt.Sprintf("site %s hosts a run of %d sites at ε %g, with the classes %q", terms.Host.Name, terms.Sites, terms.Epsilon, terms.Host.Classes))
	if err := f.survey(cmd, folder, &terms.Host); err != nil {
		return err
	}
	offer, err := g.Propose(cmd.Context(), f.Party.Proposal)
	if err != nil {
		return errors.New(terminal.Harmless(err.Error()))
	}
	agreement, notes, err := f.take(cmd, terms, offer)
	if g.Answer(cmd.Context(), err == nil); err != nil {
		return err
	}
	return f.conclude(cmd, agreement, notes)
}

// follow has the site's images brought to the host's shape.
func (f *joinFlags) follow(t lobby.Terms) error {
	switch f.ownBase = f.Base != ""; {
	case !f.ownBase && !portable(t.Base):
		return errors.New("the host's base is a folder: name this site's copy with --base")
	case t.OwnEncoder && f.Encoder == "":
		return errors.New("the host's encoder is a folder: name this site's copy with --encoder")
	}
	f.Base, f.Epsilon, f.Method = cmp.Or(f.Base, t.Base), t.Epsilon, t.Method
	f.Channels, f.Resize, f.Fill, f.Window = map[int]string{1: dataset.Grey, 3: dataset.RGB}[t.Channels], t.Box, t.Fill, cmp.Or(f.Window, t.Host.Window)
	return nil
}

// take writes the site's config, if the offer is what the terms promised and this program makes the same of it.
func (f *joinFlags) take(cmd *cobra.Command, t lobby.Terms, o *lobby.Offer) (_ *agreement.Agreement, notes []string, _ error) {
	section, err := f.Section(t, o.Proposals)
	if err != nil {
		return nil, nil, err
	}
	s := new(config.RunSpec)
	if s.TakeSettings(o.Settings); f.ownBase {
		s.Base = f.own.Base
	}
	switch {
	case s.Privacy.Epsilon != t.Epsilon:
		return nil, nil, fmt.Errorf("the host announced ε %g, and offers %g", t.Epsilon, s.Privacy.Epsilon)
	case !f.ownBase && !portable(s.Base), s.Encoder() != "" && f.Encoder == "" && !portable(s.Encoder()):
		return nil, nil, errors.New("the host's settings name a folder: name this site's copy with --base or --encoder")
	case f.Encoder != "":
		folder, err := disk.Abs(f.Encoder)
		if err != nil {
			return nil, nil, err
		}
		s.NameEncoder(cmp.Or(f.EncoderName, folder))
	}
	text, agreement, err := f.compose(cmd, s, section)
	if err != nil {
		return nil, nil, err
	}
	if agreement.Code != o.Code {
		return nil, nil, errors.New("this site derives another agreement from the settings than the host does: use the same version of dploda, the same base and the same encoder at all sites")
	}
	return agreement, lobby.Differences(section, o.Proposals), f.keep(section, text)
}
