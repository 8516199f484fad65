package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs/config"
)

func newSitesContinue() *cobra.Command {
	var f siteFlags
	var without []string
	var alone bool
	cmd := &cobra.Command{
		Use:   "continue CONFIG",
		Short: "Approve that a joint run goes on without some of its sites",
		Long: `continue writes into the config, as sites.without, which sites this one leaves out. Every remaining
site does the same, and starts its run again. From then on, those sites cannot come back.

The run goes on from what was released. Each remaining site adds a larger part of the noise, so ε
holds as it was agreed. The step that was under way is done again, at the cost of one reserved charge.`,
		Args: oneArg("the config of the joint run"),
		RunE: func(cmd *cobra.Command, args []string) error {
			spec, err := loadJoint(args[0])
			if err != nil {
				return err
			}
			roster, err := smallerRoster(spec.Sites, without, alone)
			if err != nil {
				return terminal.Usage(err)
			}
			if !slices.Equal(roster.Without, spec.Sites.Without) {
				list, _ := json.Marshal(roster.Without) // a name such as 1.0 stays text
				took := func(s *config.Sites) bool { return slices.Equal(s.Without, roster.Without) }
				if err := setInSites(args[0], "the roster", "without", string(list), took); err != nil {
					return err
				}
			}
			next := f.startCommand(cmd, args[0])
			text := fmt.Sprintf("%s\nStop the run if it still waits, and start it again:\n\n  dploda %s\n", roster.text(), next)
			return f.show(cmd, roster, text)
		},
	}
	cmd.Flags().StringSliceVar(&without, "without", nil, "the `SITES` that are left out, with commas between them")
	cmd.Flags().BoolVar(&alone, "alone", false, "leave all other sites out")
	f.registerBoth(cmd)
	return cmd
}

// startCommand returns the arguments that start a config's run at this site.
func (f *siteFlags) startCommand(cmd *cobra.Command, path string) string {
	if len(f.addresses) > 0 && f.state == "" {
		return "submit " + terminal.Quote(path) + " --wait"
	}
	return "run " + terminal.Quote(path) + stateFlag(cmd)
}

// remainingRoster is a joint run's roster without some of its sites.
type remainingRoster struct {
	Sites   []string `json:"sites"`
	Without []string `json:"without"`
	Trusted int      `json:"trusted"`
	// UnitShare is the part of the run's declared units that the remaining sites have.
	UnitShare float64 `json:"unit_share"`
}

// smallerRoster leaves sites out, beside those that the config does already.
func smallerRoster(s *config.Sites, without []string, alone bool) (*remainingRoster, error) {
	if alone == (len(without) > 0) {
		return nil, errors.New("name the sites that are left out with --without, or leave out all with --alone")
	}
	var others []string
	r := new(remainingRoster)
	for _, site := range s.Roster {
		if site.Name != s.Self {
			others = append(others, site.Name)
		}
		if site.Name != s.Self && (alone || slices.Contains(without, site.Name) || slices.Contains(s.Without, site.Name)) {
			r.Without = append(r.Without, site.Name)
			continue
		}
		r.Sites = append(r.Sites, site.Name)
		r.UnitShare += float64(site.Units) / float64(s.Units())
	}
	for _, name := range without {
		if !slices.Contains(others, name) {
			return nil, fmt.Errorf("--without names %q, and the other sites of this run are %s", name, strings.Join(others, ", "))
		}
	}
	r.Trusted = max(1, s.Trusted-len(r.Without)) // as the ledger will derive it
	return r, nil
}

func (r *remainingRoster) text() string {
	text := fmt.Sprintf("Site %s goes on alone, with %.0f %% of the run's units, and adds the whole noise.\n",
		r.Sites[0], 100*r.UnitShare)
	if len(r.Sites) > 1 {
		text = fmt.Sprintf("Sites %s go on without %s, with %.0f %% of the run's units. Each must approve the same.\n"+
			"Each then adds %s of the noise's variance.\n",
			strings.Join(r.Sites, ", "), strings.Join(r.Without, ", "), 100*r.UnitShare, fractionOf(r.Trusted))
	}
	return text + "ε holds as agreed. A class that only the other sites have is learnt no further.\n"
}

func fractionOf(parts int) string {
	if parts == 1 {
		return "the whole"
	}
	return fmt.Sprintf("1/%d", parts)
}
