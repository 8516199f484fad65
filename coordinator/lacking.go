package coordinator

import (
	"context"
	"fmt"
	"time"
)

// absent is the error for a file that this replica lacks or has damaged, and that no reachable replica has whole. A
// replica that has it may come back.
type absent struct {
	what  string
	cause error
}

func (a absent) Error() string {
	return fmt.Sprintf("%s is on no coordinator in reach: %v", a.what, a.cause)
}

func (a absent) Unwrap() error { return a.cause }

const (
	// A leader that lacks a file keeps asking for firstTurn. Then it lets another replica lead, which may have the file
	// or reach one that has. If none can go on, the lead comes back, and each turn is twice as long, up to longestTurn.
	firstTurn   = 2 * time.Second
	longestTurn = time.Minute
	giveUpLead  = 5 * time.Second
)

// lacking holds the state of a replica that waits for a missing file.
type lacking struct {
	store *Store
	since time.Time // when this leader's turn began
	term  uint64
	turn  time.Duration
}

// wait waits, by calling rest, until it is time to ask for the file again. If this replica's turn is over, it hands the
// leadership over.
func (l *lacking) wait(ctx context.Context, cause error, rest func(context.Context) error) error {
	if term, leading := l.store.Leads(); leading {
		if l.turn == 0 {
			l.turn = firstTurn
		}
		if l.term != term {
			l.term, l.since = term, time.Now()
			l.store.log.Warn("this coordinator leads and lacks a file: it asks the others, then lets another one lead, and waits where none has it; bring back a coordinator that was there last", "cause", cause)
		}
		if time.Since(l.since) >= l.turn {
			l.turn, l.since = min(2*l.turn, longestTurn), time.Now()
			if err := l.store.Node().TransferLeadership("", giveUpLead); err != nil {
				l.store.log.Warn("the leadership could not be handed over", "cause", err)
			}
		}
	}
	return rest(ctx)
}

// others reports whether there is another replica to ask, or to hand the lead to. Without one, a missing file stays
// missing.
func (s *Store) others() bool { return s.inCluster() && len(s.Node().Servers()) > 1 }
