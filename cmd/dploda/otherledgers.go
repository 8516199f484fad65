package main

import (
	"context"
	"errors"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/run/statedir"
)

// clusterView is a cluster's ledger, verified.
func clusterView(ctx context.Context, c *api.Client) (ledger.View, error) {
	events, err := clusterLedger(ctx, c)
	if err != nil {
		return ledger.View{}, err
	}
	return ledger.Verify(events)
}

// refuseLocalCharges keeps from a cluster what a ledger on this machine has charged. It compares the
// images if they can be read here, and otherwise the domain's name.
func refuseLocalCharges(others statedir.Others, spec *config.RunSpec, folder string) error {
	if spec.Data.Drawn() && spec.Data.Public {
		return nil
	}
	errNotHere := errors.New("the images are not on this machine")
	var sets []dataset.Dataset
	err := others.RefuseImages(func(key []byte) ([]tags.Tag, error) {
		images, err := inputs.Train(spec.Data, folder)
		if err != nil {
			return nil, errNotHere
		}
		sets = []dataset.Dataset{images}
		if spec.ScoresTestImages() {
			if test, err := (inputs.Reader{}).Test(spec.Data, folder); err == nil { // else the coordinators say why not
				sets = append(sets, test)
			}
		}
		return dataset.Likenesses(key, sets...)
	})
	if errors.Is(err, errNotHere) {
		return others.RefuseDomain(spec.Privacy.Domain)
	}
	return inputs.NameOverlap(err, sets...)
}

// clusterLookTime is how long a command on a local ledger waits for a cluster's.
const clusterLookTime = 10 * time.Second

// refuseClusterCharges keeps from a local ledger a data domain that a cluster has charged: the one
// that the environment names, or else the one that this machine started. A cluster that does not
// answer holds nothing up.
func refuseClusterCharges(ctx context.Context, domain string) error {
	f := environmentsCluster()
	if folder, err := machineFolder(""); err == nil && len(f.addresses) == 0 {
		address, _, _ := folder.Served() // without one, newClient fails
		f.addresses, f.identity = []string{address}, folder.Operator()
	}
	id, err := certs.Load(f.identity)
	if err != nil {
		return nil
	}
	c, end, err := f.newClient(id, nil)
	if err != nil {
		return nil
	}
	defer end()
	ctx, cancel := context.WithTimeout(ctx, clusterLookTime)
	defer cancel()
	view, err := clusterView(ctx, c)
	if err != nil {
		return nil
	}
	return statedir.RefuseClusterDomain(view, domain)
}

// localLedgers returns the ledgers on this machine other than the cluster's own.
func localLedgers(ctx context.Context, c *api.Client) (statedir.Others, error) {
	s, err := c.Status(ctx)
	if err != nil {
		return statedir.Others{}, err
	}
	view, err := clusterView(ctx, c)
	return statedir.Others{Cluster: s.Cluster, Known: view}, err
}
