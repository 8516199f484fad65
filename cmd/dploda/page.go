package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/network/loopback"
	"github.com/dploda/dploda/internal/run/report/page"
)

func newPage() *cobra.Command {
	var f clusterFlags
	var address string
	cmd := clusterCommand("page", "Serve the cluster's dashboard to your browser", noArgs, &f,
		func(cmd *cobra.Command, c *api.Client, _ []string) error {
			f.unused(cmd, "a page is for people", "json")
			if err := loopback.Check(address); err != nil {
				return terminal.Usage(fmt.Errorf("--listen: %w", err))
			}
			if _, err := c.Status(cmd.Context()); err != nil { // it tells of the other coordinators, too
				return err
			}
			door, err := loopback.Open(address, clusterPages(c))
			if err != nil {
				return fmt.Errorf("--listen: %w", err)
			}
			fmt.Fprintln(cmd.OutOrStdout(), door.Address())
			<-cmd.Context().Done()
			return closePage(door)
		})
	cmd.Long = `page prints an address for your browser, at which the cluster shows its jobs, what they
have spent, coordinators, workers and what is wrong, until you end the command. It serves
this machine alone, and whoever has the address; the coordinators know it by your
certificate, which browsers could not use.`
	cmd.Flags().Lookup("json").Hidden = true
	cmd.Flags().StringVar(&address, "listen", anyPage, "127.0.0.1:PORT of the page, port 0 for any free one")
	return cmd
}

func closePage(door *loopback.Door) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	return door.Close(ctx)
}

// clusterPages hands on what the coordinators show.
func clusterPages(c *api.Client) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		content, err := c.Page(r.Context(), strings.TrimPrefix(r.URL.Path, "/"))
		page.Answer(w, content, err)
	})
}
