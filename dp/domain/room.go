package domain

import (
	"fmt"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
)

const (
	// maxLedgerBytes bounds a ledger's export, and a checkpoint, which holds the ledger.
	maxLedgerBytes = 1 << 30
	// stepBytes is what a step adds to a checkpoint: 577 bytes of entries, and a line of the training curve.
	stepBytes = 577 + 160
	// jointBytes is what the two further entries of a joint step add.
	jointBytes = 400
)

// checkRoom refuses a run whose steps the ledger cannot record beside those of its unfinished runs.
func checkRoom(m *ledger.Machine, phases []plan.Mechanism) error {
	room := int64(maxLedgerBytes)
	for _, raw := range m.Events() {
		room -= int64(len(raw)) + 4 // an export has each entry's length
	}
	for _, r := range m.View().Runs {
		for _, p := range r.Phases {
			if !r.Closed && !p.Complete {
				room -= int64(max(0, p.Mechanism.Charges()-p.Charges)) * bytesOfStep(p.Mechanism)
			}
		}
	}
	var steps int64
	for _, p := range phases {
		steps += int64(p.Charges())
	}
	if len(phases) == 0 || steps*bytesOfStep(phases[0]) <= room {
		return nil
	}
	return fmt.Errorf("the run may take %d steps, its reserve included, and the ledger has room for %d: "+
		"take fewer steps of a larger batch, or begin a new ledger (docs/operations.md)", steps, max(0, room)/bytesOfStep(phases[0]))
}

func bytesOfStep(m plan.Mechanism) int64 {
	if m.Joint() {
		return stepBytes + jointBytes
	}
	return stepBytes
}
