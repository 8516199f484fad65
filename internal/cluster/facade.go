package cluster

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/network/certs"
)

// The node is what the API speaks for: it implements api.Cluster.
var _ api.Cluster = (*node)(nil)

func (n *node) View() jobs.View { return n.store.Jobs() }

func (n *node) Current(context.Context) error {
	if _, leads := n.store.Leads(); !leads {
		return n.notLeader()
	}
	if err := n.store.Barrier(); errors.Is(err, coordinator.ErrDeposed) {
		return n.notLeader()
	} else if err != nil {
		return err
	}
	return nil
}

func (n *node) Propose(ctx context.Context, e jobs.Entry) error {
	if _, leads := n.store.Leads(); !leads {
		return n.notLeader()
	}
	if job, ok := e.(jobs.Submit); ok {
		if err := n.checkSampling(job); err != nil {
			return api.Refused{Err: err}
		}
	}
	switch e.(type) {
	case jobs.Submit, jobs.Resubmit, jobs.Allow: // the previous release may read even a config otherwise
		if err := n.change(ctx, n.store.RequireLogVersion); err != nil {
			return err
		}
	}
	answer, err := n.store.ProposeJob(e)
	switch {
	case errors.Is(err, coordinator.ErrDeposed):
		return n.notLeader()
	case answer.Err != nil:
		return api.Refused{Err: answer.Err}
	}
	return err
}

func (n *node) notLeader() error {
	id, address := n.store.Node().Leader()
	if id == n.store.Node().ID() {
		address = "" // it does not know yet who leads in its place
	}
	return api.NotLeader{Leader: string(address)}
}

func (n *node) File(ctx context.Context, id jobs.ID, f jobs.File) (io.ReadCloser, error) {
	stage, ok := strings.CutSuffix(strings.TrimPrefix(f.Path, "share/"), ".tar")
	j, _ := n.store.Jobs().Job(id)
	blob, known := j.File(blobName(stage))
	if !ok || !known {
		return nil, fmt.Errorf("there is no file %s", f.Path)
	}
	archive, err := n.archiveNow(ctx, id, stage, blob)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(archive), nil
}

// membership is how long a change of the replicas may take in one request.
const membership = 20 * time.Second

// lockReplica keeps a replica's joining and its removal apart. Each changes raft's configuration and then
// the state: a join in between would leave a voter that the state has removed for good.
func (n *node) lockReplica(id string) (unlock func()) {
	v, _ := n.changing.LoadOrStore(id, new(sync.Mutex))
	mu := v.(*sync.Mutex)
	mu.Lock()
	return mu.Unlock
}

func (n *node) AddReplica(ctx context.Context, r api.NewReplica) error {
	defer n.lockReplica(r.ID)()
	if err := n.Current(ctx); err != nil {
		return err
	}
	if err := n.versionNewLog(ctx); err != nil {
		return err
	}
	if err := n.store.Jobs().StaysOut(r.ID); err != nil {
		return api.Refused{Err: fmt.Errorf("%w%s", err, replica.InMachineFolder)}
	}
	// One that joined before and was stopped halfway names the replicas of an earlier time.
	if len(r.Log) > 0 && !n.store.Node().Knows(r.Log) {
		return api.Refused{Err: fmt.Errorf("coordinator %[1]s has another ledger than this cluster, and would lose it. Keep both folders, for either may be the only one that knows what was spent: "+
			"if coordinator %[2]s began this cluster by mistake, start %[2]s with a new --state, with --join and without --init; if not, start %[1]s with a new one"+replica.InMachineFolder, r.Name, n.id.Name)}
	}
	if refused, err := n.port.RaftLayer().Meet(r.Address); refused {
		return api.Refused{Err: err}
	} else if err != nil {
		return fmt.Errorf("coordinator %s does not answer at %s, where the others are to reach it (--listen, --advertise; --address of 'dploda cluster join'): %w", r.Name, r.Address, err)
	}
	if err := n.refuseTwin(ctx, r); err != nil {
		return err
	}
	if err := n.store.Node().AddReplica(raft.ServerID(r.ID), raft.ServerAddress(r.Address), membership); err != nil {
		return n.membershipError(err)
	}
	if err := n.Propose(context.Background(), jobs.Announce{Replica: r.ID, Port: r.Address, Bus: r.Bus, Routes: r.Routes}); err != nil {
		return err
	}
	for _, a := range n.store.Jobs().Replicas { // in whose place it is
		if n.halfRemoved(a.Replica) {
			if err := n.Propose(context.Background(), jobs.Forget{Replica: a.Replica}); err != nil {
				return err
			}
		}
	}
	return nil
}

// refuseTwin asks the replica that r would replace whether it still runs. Raft's heartbeats cannot
// tell: a busy machine misses them, and a new leader has heard none yet.
func (n *node) refuseTwin(ctx context.Context, r api.NewReplica) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), statusRequest) // a client that gives up is no silence
	defer cancel()
	for _, s := range n.store.Node().Servers() {
		if replica.Name(s.ID) != r.Name || string(s.Address) == r.Address || s.Replaced {
			continue
		}
		c, err := n.toLeader([]string{string(s.Address)})
		if err != nil {
			return err
		}
		if status, err := c.Here(ctx); err == nil && status.Replica == r.Name {
			return fmt.Errorf("replica %s is part of the cluster already and answers at %s as %s: stop or remove it, or give the new one another name", r.Name, s.Address, s.ID)
		}
	}
	return nil
}

func (n *node) membershipError(err error) error {
	switch {
	case errors.Is(err, replica.ErrNotLeader):
		return n.notLeader()
	case errors.As(err, new(replica.Refused)):
		return api.Refused{Err: err}
	}
	return err
}

func (n *node) RemoveReplica(ctx context.Context, id string) error {
	defer n.lockReplica(id)()
	if err := n.Current(ctx); err != nil {
		return err
	}
	if n.store.Jobs().StaysOut(id) != nil && n.logged(id) == "" {
		return nil // asked again: the leader that removed it lost the lead before it could answer
	}
	if err := n.store.Node().RemoveReplica(raft.ServerID(id), membership); err != nil && !n.halfRemoved(id) {
		return n.membershipError(err)
	}
	return n.Propose(context.Background(), jobs.Forget{Replica: id, ForGood: true})
}

// halfRemoved reports whether the state still names a replica that the log has lost: another
// one took its place, or who removed it died, or lost the lead, in between.
func (n *node) halfRemoved(id string) bool {
	return slices.ContainsFunc(n.store.Jobs().Replicas, func(a jobs.Announce) bool { return a.Replica == id }) &&
		!slices.ContainsFunc(n.store.Node().Servers(), func(s replica.Server) bool { return string(s.ID) == id })
}

func (n *node) TransferLeadership(_ context.Context, to string) error {
	if _, leads := n.store.Leads(); !leads {
		return n.notLeader()
	}
	return n.membershipError(n.store.Node().TransferLeadership(raft.ServerID(to), handOver))
}

func (n *node) Certify(worker string, key ed25519.PublicKey) (certs.Grant, error) {
	if n.issuer == nil {
		return certs.Grant{}, api.Refused{Err: fmt.Errorf("coordinator %s has no enroller beside its certificate and cannot admit workers by token; issue a certificate with 'dploda certs issue', in the role sampler if the token was for sampling only", n.id.Name)}
	}
	used := slices.DeleteFunc(n.store.Jobs().Tokens, func(t jobs.Token) bool { return t.UsedBy != worker || !key.Equal(ed25519.PublicKey(t.Key[:])) })
	switch {
	case len(used) == 0: // forgotten this moment: nobody knows what it allowed
		return certs.Grant{}, api.Refused{Err: jobs.ErrNoToken}
	case slices.ContainsFunc(used, func(t jobs.Token) bool { return t.SamplingOnly }):
		return n.issuer.AdmitAs(key, worker, certs.Sampler)
	}
	return n.issuer.Admit(key, worker)
}
