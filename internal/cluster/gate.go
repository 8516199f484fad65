package cluster

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica"
	"github.com/dploda/dploda/internal/replica/jobs"
)

// evictRequest bounds the request that records an eviction. It delays the bus's next alarm.
const evictRequest = 5 * time.Second

// gate certifies the machines that join, and keeps out the workers that may not take part.
type gate struct {
	*member
	authority string           // the authority's folder, if this machine may hold it
	enroller  *certs.Authority // signs the keys of workers that join by token; may be nil
	pool      *api.Token       // admits any number of workers; may be nil

	admitting  sync.Mutex    // one machine at a time
	violations atomic.Uint64 // of the bus's permissions, seen here
}

// admit answers a machine that joins by an invitation. It reads the authority's folder each time,
// since that may have been taken offline, or brought here.
func (g *gate) admit(q certs.Application) (certs.Admission, error) {
	if g.authority == "" || !certs.HasAuthority(g.authority) {
		return certs.Admission{}, api.Refused{Err: fmt.Errorf("coordinator %s does not hold the authority's key: "+
			"join at the machine that printed the line, "+
			"or get a line for a worker with 'dploda cluster invite' on %[1]s", g.id.Name)}
	}
	g.admitting.Lock()
	defer g.admitting.Unlock()
	view := g.store.Jobs()
	answer, err := certs.Admit(g.authority, q, time.Now(), func(name string) bool { return nameTaken(view, name) })
	switch {
	case errors.As(err, new(certs.Refusal)): // not logged: anybody may ask, as often as they like
		return answer, api.Refused{Err: err}
	case err != nil:
		g.log.Error("a machine could not be admitted", "cause", err)
		return answer, fmt.Errorf("coordinator %s cannot use the authority's folder; its log says why", g.id.Name)
	}
	g.log.Info("a machine is admitted by invitation", "name", q.Name, "role", q.Role)
	return answer, nil
}

// nameTaken reports whether a node has this name. The authority's folder does not know those that joined by token.
func nameTaken(view jobs.View, name string) bool {
	_, worker := view.Workers[name]
	_, beside := view.Workers[name+workerSuffix]
	_, evicted := view.Evicted[name]
	named := func(a jobs.Announce) bool { return replica.Name(raft.ServerID(a.Replica)) == name }
	return worker || beside || evicted || slices.ContainsFunc(view.Replicas, named)
}

// Certify implements api.Cluster.
func (g *gate) Certify(worker string, key ed25519.PublicKey) (certs.Grant, error) {
	if g.enroller == nil {
		return certs.Grant{}, api.Refused{Err: fmt.Errorf("coordinator %s has no enroller beside its certificate and "+
			"cannot admit workers by token; issue a certificate with 'dploda certs issue', "+
			"in the role sampler if the token was for sampling only", g.id.Name)}
	}
	used := slices.DeleteFunc(g.store.Jobs().Tokens, func(t jobs.Token) bool {
		return t.UsedBy != worker || !key.Equal(ed25519.PublicKey(t.Key[:]))
	})
	switch {
	case len(used) == 0: // it has just been forgotten, with what it allowed
		return certs.Grant{}, api.Refused{Err: jobs.ErrNoToken}
	case slices.ContainsFunc(used, func(t jobs.Token) bool { return t.SamplingOnly }):
		return g.enroller.AdmitAs(key, worker, certs.Sampler)
	}
	return g.enroller.Admit(key, worker)
}

// refuseReplaced refuses a worker whose name an operator has given to another key, by a token for that name.
func (g *gate) refuseReplaced(p certs.Peer) error {
	key, joined := g.store.Jobs().Workers[p.Name]
	if p.Role != certs.Worker || !joined || key == (jobs.Hash{}) || key == jobs.Hash(p.Key) {
		return nil
	}
	return fmt.Errorf("worker %s has joined with another key than this certificate's, which is no longer valid; "+
		"to give the name to this machine again, start it with a new token of %s and an empty --identity",
		p.Name, p.TokenCommand())
}

// alarm records the eviction of a worker that has violated the bus's permissions.
func (g *gate) alarm(worker, what string) {
	g.violations.Add(1)
	g.log.Error("a worker did what it may not and was shut out", "worker", worker, "what", what)
	if err := g.evict(worker, what); err != nil {
		g.log.Warn("the eviction of a worker could not be recorded", "worker", worker, "cause", err)
	}
}

func (g *gate) evict(worker, what string) error {
	if g.leads() {
		return g.propose(jobs.Evict{Worker: worker, Reason: oneLine(what)})
	}
	c, err := g.client(g.otherAddresses()...)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), evictRequest)
	defer cancel()
	return c.Evict(ctx, worker)
}
