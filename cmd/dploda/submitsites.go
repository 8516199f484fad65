package main

import (
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/sites/keystore"
	"github.com/dploda/dploda/internal/statedir"
)

// handOver gives the job of a joint run its id and its secret. It returns what destroys this machine's
// copy, once the cluster has the job.
func (f *submitFlags) handOver(cmd *cobra.Command, c *api.Client, q *submission) (forget func() error, _ error) {
	if q.spec == nil || q.spec.Sites == nil || f.run != "" {
		f.unused(cmd, "it names where a joint run's key lies", "state")
		return func() error { return nil }, nil
	}
	q.Job = q.spec.Sites.ID()
	state, err := statedir.Dir(f.state)
	if err != nil {
		return nil, err
	}
	store := keystore.Store{State: state, Sites: q.spec.Sites}
	if j, err := c.Job(cmd.Context(), q.Job.String()); err == nil { // an interrupted submit may have left the key
		return nil, errors.Join(fmt.Errorf("this joint run is %s, which %s: %s", jobName(j), stateText(j), f.goOn(j)), store.Destroy())
	}
	a, err := f.agreement(cmd, q.spec)
	if err != nil {
		return nil, err
	}
	if !a.Approved {
		return nil, errors.New("this site has not approved the joint run as it is now: look at it with 'dploda sites approve CONFIG'")
	}
	secret, err := store.Secret()
	q.Secret = hex.EncodeToString(secret[:])
	return store.Destroy, err
}
