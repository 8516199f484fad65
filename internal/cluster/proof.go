package cluster

import (
	"context"
	"slices"

	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
)

// proofRequired is the switch for the workers' proof of possession. As a Need in the log it is
// replicated and permanent, and it keeps out coordinators that would lead without asking for it.
const proofRequired = "that workers must prove that they hold the private images"

const proofOptionalNote = "a worker of an earlier version, or one that claims to be, joins private jobs without proving that it holds the images: " +
	"upgrade all machines, then run 'dploda workers require-proof'"

var _ crew.Verifier = (*jobReplica)(nil)

// RequireProof implements crew.Verifier.
func (r *jobReplica) RequireProof(challenge []byte, digest [32]byte) {
	r.briefing.admission = &natsfleet.Admission{Challenge: challenge, Digest: digest, Optional: r.n.proofOptional}
}

// proofOptional reports that an earlier release began this cluster, and nobody has turned the proof on.
func (n *node) proofOptional() bool { return !n.store.Jobs().HasNeed(proofRequired) }

// requireProof turns the proof on, also for the job that runs.
func (n *node) requireProof(ctx context.Context) error {
	if err := n.change(ctx, func() error { return n.store.Need(proofRequired) }); err != nil {
		return err
	}
	n.fleets.recheck()
	return nil
}

// requireProofIfNew precedes every Announce. A cluster is new until its first one, so no crash
// leaves a new cluster that looks like an old one.
func (n *node) requireProofIfNew(ctx context.Context) error {
	return n.change(ctx, func() error {
		if len(n.store.Jobs().Replicas) > 0 || !slices.Contains(n.port.RaftLayer().Self().Knows, proofRequired) {
			return nil
		}
		return n.store.Need(proofRequired)
	})
}
