package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/jobs"
	"github.com/dploda/dploda/internal/cluster/replica"
	"github.com/dploda/dploda/internal/network/certs"
)

// admit answers a machine that joins by an invitation. The authority's folder is read each time:
// it may have been taken offline, or brought here.
func (n *node) admit(q certs.Application) (certs.Admission, error) {
	if n.o.authority == "" || !certs.HasAuthority(n.o.authority) {
		return certs.Admission{}, api.Refused{Err: fmt.Errorf("coordinator %s does not hold the authority's key: join at the machine that printed the line, or get a line for a worker with 'dploda cluster invite' on %[1]s", n.id.Name)}
	}
	n.admitting.Lock()
	defer n.admitting.Unlock()
	view := n.store.Jobs()
	answer, err := certs.Admit(n.o.authority, q, time.Now(), func(name string) bool { return nameTaken(view, name) })
	switch {
	case errors.As(err, new(certs.Refusal)): // not logged: anybody may ask, as often as they like
		return answer, api.Refused{Err: err}
	case err != nil:
		n.log.Error("a machine could not be admitted", "cause", err)
		return answer, fmt.Errorf("coordinator %s cannot use the authority's folder; its log says why", n.id.Name)
	}
	n.log.Info("a machine is admitted by invitation", "name", q.Name, "role", q.Role)
	return answer, nil
}

// nameTaken knows of nodes that the authority's folder may not: workers that an enroller signed.
func nameTaken(view jobs.View, name string) bool {
	_, worker := view.Workers[name]
	_, beside := view.Workers[name+workerSuffix]
	_, evicted := view.Evicted[name]
	return worker || beside || evicted || slices.ContainsFunc(view.Replicas, func(a jobs.Announce) bool { return replica.Name(raft.ServerID(a.Replica)) == name })
}
