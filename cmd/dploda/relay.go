package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/sites"
	"github.com/dploda/dploda/internal/sites/broker"
	"github.com/dploda/dploda/internal/sites/transport"
)

func newRelay() *cobra.Command {
	var o broker.Options
	var external, certificate, key string
	cmd := &cobra.Command{
		Use:   "relay",
		Short: "Add up the masked sums of several sites",
		Long: `relay is the one address that all sites of a joint run connect to, by websocket. It adds their
masked sums, and can read neither these nor the totals. It has no key and writes no file, so it
can be restarted or moved at any time. It serves any number of runs until it is stopped.

With DPLODA_RELAY_LOGIN set, to a token or to USER:PASSWORD, sites must have the same. With --nats it
opens no port, and serves the sites that connect to your own NATS server. See docs/sites.md.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out, conn := cmd.ErrOrStderr(), &transport.Conn{Address: external}
			switch {
			case external != "" && !config.ValidRelay(external):
				return terminal.Usage(errors.New("--nats must be " + config.RelayForm))
			case external != "":
				output{}.unused(cmd, "--nats opens no port", "listen", "tls-cert", "tls-key")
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
				o.Login = os.Getenv(transport.LoginVariable)
				b, err := broker.Start(o)
				if err != nil {
					return err
				}
				defer b.Close()
				conn = b.Relay
				if fmt.Fprintln(out, "the relay listens on "+b.URL); o.Login == "" {
					fmt.Fprintf(out, "whoever reaches this port can delay runs, but not read or change them; %s keeps strangers out\n", transport.LoginVariable)
				}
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
	return cmd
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
