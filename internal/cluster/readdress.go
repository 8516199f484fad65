package cluster

import (
	"context"
	"fmt"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/peer"
)

// Moved is where a coordinator was reached, and is now.
type Moved = coordinator.Moved

// Readdress tells the state folder of a coordinator that does not run where those of these
// names are now, unless one of them answers where it was. It returns all of the cluster. The
// identity is any of the cluster's.
func Readdress(ctx context.Context, state, identity string, to map[string]string) ([]Moved, error) {
	id, err := certs.Load(identity)
	if err != nil {
		return nil, fmt.Errorf("--identity: %w", err)
	}
	return coordinator.Readdress(state, to, func(name, address string) bool { return peer.Answers(ctx, id, name, address) })
}
