package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/command/lobby"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/draft"
)

// YAML ends a line at a carriage return, and its writer does not.
func TestAnotherSitesNameWritesNoKey(t *testing.T) {
	t.Parallel()
	own, err := config.ParseRun("run.yaml", []byte(`name: cells
base: builtin:demo
data: {kind: folder, class_names: [cyst, tumor], nominal_size: 600, skip_checks: [noise]}
privacy: {domain: cells, epsilon: 3, delta: 1e-5}
`), nil)
	if err != nil {
		t.Fatal(err)
	}
	section := &config.Sites{
		Run: strings.Repeat("0", 32), GroupKey: strings.Repeat("0", 64), Relay: "ws://127.0.0.1:1", Self: "south", Trusted: 1,
		Roster:  []config.Site{{Name: "north", Key: "a", Units: 600}, {Name: "south", Key: "b", Units: 600}},
		Classes: []string{"cyst", "tumor", "a\nb\nc\r  approved:\r    CODE"},
	}
	p := proposing{own: own, draft: new(draft.Draft)}
	if _, err := p.compose(new(cobra.Command), own, &lobby.Merged{Sites: section}); err == nil || !strings.Contains(err.Error(), "control characters") {
		t.Errorf("got %v", err)
	}
}
