package cluster

import (
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/cluster/bases"
	"github.com/dploda/dploda/internal/display/terminal"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/process/buildinfo"
)

// unreadableJob reports whether a worker failed to parse a job's config or its base's manifest.
// The leader has parsed the same bytes, so the worker's program is older. Released workers say
// no more than these words.
func unreadableJob(reason string) bool {
	return strings.Contains(reason, "the job's config:") || strings.Contains(reason, bases.NoManifest)
}

// explainTooOld adds the remedy to a worker's error if that is an upgrade.
func explainTooOld(err error) error {
	if err == nil || !unreadableJob(err.Error()) {
		return err
	}
	return fmt.Errorf("this worker runs dploda %s, which is too old for the job: upgrade it to the coordinators' version (%w)", buildinfo.Version, err)
}

// whyOut is why a worker cannot join, for the status.
func whyOut(m natsfleet.Member) string {
	if !unreadableJob(m.Why) {
		return terminal.Harmless(m.Why) // a worker wrote it
	}
	program := "an earlier dploda"
	if m.Version != "" {
		program = "dploda " + m.Version
	}
	return fmt.Sprintf("%s is too old for this job: upgrade to dploda %s", program, buildinfo.Version)
}
