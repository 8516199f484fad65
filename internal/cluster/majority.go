package cluster

import (
	"errors"
	"fmt"
	"strings"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/cluster/replica"
)

// restoreHelps is what is left once a majority of the replicas of a ledger has lost it. Those that
// come back with empty disks cannot stand in: they have forgotten for whom they voted and what they
// had acknowledged, and with them an old ledger could win over the last good one.
const restoreHelps = "only a restored checkpoint helps: see 'dploda checkpoint restore --help', and keep every state folder that is left"

// majorityLost says that too few replicas of this ledger are left for anybody ever to lead; nil
// where they may be.
func (n *node) majorityLost() error {
	forgotten, lasting := n.store.Node().Forgotten()
	if !lasting {
		return nil
	}
	var names []string
	for _, s := range forgotten {
		names = append(names, replica.Name(s.ID))
	}
	return fmt.Errorf("nobody can lead any more: empty state folders have taken the places of %s, and the others that know the ledger are no majority. "+
		"If the old folders are left, start those coordinators on them; if not, %s", strings.Join(names, " and "), restoreHelps)
}

// withoutLeader says to one that asks to join with an empty folder for whom it waits.
func (n *node) withoutLeader(err error) error {
	if !errors.As(err, new(api.NotLeader)) || len(n.store.Node().Servers()) > 0 {
		return err
	}
	return fmt.Errorf("%w. This one's state folder is empty: it joins once a majority of the coordinators runs that have the ledger. If too few of these have kept their disks, %s", err, restoreHelps)
}
