package phase

import "context"

// This file has what only superseded methods need.

// Checker is a Phase that can fail on this machine. Check runs before the ledger knows the run,
// on random public images.
type Checker interface {
	Check(context.Context, *Worker) error
}
