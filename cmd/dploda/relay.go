package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/sites"
	"github.com/dploda/dploda/internal/network/sites/broker"
	"github.com/dploda/dploda/internal/network/sites/transport"
	"github.com/dploda/dploda/internal/run/statedir"
)

func newRelay() *cobra.Command {
	var o broker.Options
	var external, certificate, key, state string
	cmd := &cobra.Command{
		Use:   "relay",
		Short: "Add up the masked sums of several sites",
		Long: `relay is the one address that all sites of a joint run connect to, by websocket. It adds their
masked sums, and can read neither these nor the totals. It has no key, so it can be restarted or moved
at any time. It serves any number of runs until it is stopped.

Unless it listens on loopback alone, it makes a login, keeps it in its state folder, and prints it as
part of its address. The host of a run is given that address, and the invitation carries it to the others.
DPLODA_RELAY_LOGIN sets a login of your own: a token, or USER:PASSWORD. With --nats the relay
opens no port, and serves the sites that connect to your own NATS server. See docs/sites.md.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out, conn := cmd.ErrOrStderr(), &transport.Conn{Address: external, Unattended: true}
			switch {
			case external != "" && !config.ValidRelay(external):
				return terminal.Usage(errors.New("--nats must be " + config.RelayForm))
			case external != "":
				output{}.unused(cmd, "--nats opens no port", "listen", "tls-cert", "tls-key", "state")
				defer conn.Close()
				fmt.Fprintln(out, "the relay serves the sites at "+external)
			default:
				if certificate != "" || key != "" {
					pair, err := tls.LoadX509KeyPair(certificate, key)
					if err != nil {
						return terminal.Usage(fmt.Errorf("--tls-cert and --tls-key must name a certificate and its key: %w", err))
					}
					o.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
				}
				b, err := startBroker(out, o, state)
				if err != nil {
					return err
				}
				defer b.Close()
				conn = b.Relay
			}
			_ = conn.Drive(cmd.Context(), sites.Up, &reportingRelay{tell: func(text string) { fmt.Fprintln(out, text) }}) // until it is stopped
			return nil
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.Listen, "listen", "0.0.0.0:7500", "HOST:PORT on which sites connect")
	flags.StringVar(&certificate, "tls-cert", "", "a PEM file with the certificate of this machine's name, for wss://")
	flags.StringVar(&key, "tls-key", "", "a PEM file with its key")
	flags.StringVar(&external, "nats", "", "the URL of your own NATS server, in the place of --listen")
	flags.StringVar(&state, "state", "", "the folder that keeps the relay's login (default $XDG_STATE_HOME/dploda)")
	return cmd
}

// startBroker starts the relay's server with a login, unless only this machine reaches it, and prints its address.
func startBroker(out io.Writer, o broker.Options, state string) (_ *broker.Broker, err error) {
	o.Login = os.Getenv(transport.LoginVariable)
	makesLogin := o.Login == "" && !broker.Loopback(o.Listen)
	if makesLogin {
		if state, err = statedir.Dir(state); err == nil {
			o.Login, err = broker.KeptLogin(state)
		}
		if err != nil {
			return nil, fmt.Errorf("the relay cannot keep a login: name a folder with --state, or set %s (%w)",
				transport.LoginVariable, err)
		}
	}
	b, err := broker.Start(o)
	switch {
	case err != nil:
		return nil, err
	case makesLogin:
		fmt.Fprintf(out, "the relay listens on %s\ngive the host of a run this address, with the name by which the sites "+
			"reach this machine; the login before the @ keeps strangers out\n", strings.Replace(b.URL, "://", "://"+o.Login+"@", 1))
	case o.Login == "":
		fmt.Fprintf(out, "the relay listens on %s\nonly this machine reaches it, so it asks for no login; behind a "+
			"reverse proxy or a tunnel, set %s\n", b.URL, transport.LoginVariable)
	default:
		fmt.Fprintln(out, "the relay listens on "+b.URL)
	}
	return b, nil
}

// reportingRelay says when it loses its NATS server, and when it has it again.
type reportingRelay struct {
	sites.Relay
	tell func(string)
	lost bool
}

func (r *reportingRelay) Tick(problem error) []sites.Message {
	switch {
	case problem != nil && !r.lost:
		r.tell("waiting for " + problem.Error())
	case problem == nil && r.lost:
		r.tell("the relay is connected")
	}
	r.lost = problem != nil
	return r.Relay.Tick(problem)
}
