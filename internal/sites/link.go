package sites

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
)

// A Link is a site's way to the others. It is for one goroutine.
type Link struct {
	*Member
	Transport Transport
}

// A Request is a site's part of a round.
type Request struct {
	Round  Round
	Dim    int     // of the vector before its masks
	Masked []int32 // nil if it was lost; the relay may still have it
	// Earlier returns what the site has sent at an earlier position, or nil.
	Earlier func(Position) (Round, []int32)
	// Ended are the positions at which earlier phases ended without a total.
	Ended []Position
	// Waiting is told, whenever that changes, why the total has not come; "" once it has.
	Waiting func(why string)
}

// EndedError says that a round has no total, because a site sends no vector for it.
type EndedError struct {
	Site      string
	Withdrawn bool // from the run; else only the phase ends
}

func (e *EndedError) Error() string {
	if e.Withdrawn {
		return fmt.Sprintf("site %s has withdrawn", e.Site)
	}
	return fmt.Sprintf("site %s has ended the phase", e.Site)
}

var (
	// ErrLost says that neither the site nor the relay has a masked vector any more.
	ErrLost = errors.New("this site's share of the step is lost or damaged, and a second one must not go under the same masks")
	// ErrRolledBack says that the site has sent more than it knows of.
	ErrRolledBack = errors.New("the relay claims later shares of this site than its ledger has, so its masks might be used again")
)

// Add returns the sum of all sites' vectors. It waits for them as long as ctx lasts.
func (l *Link) Add(ctx context.Context, q Request) ([]int32, error) {
	x := l.newExchange(q)
	if err := l.Transport.Drive(ctx, l.down(), x); err != nil {
		return nil, err
	}
	x.tell("")
	return x.sum, x.err
}

// CheckSent returns ErrRolledBack if the relay knows of a vector of this site after last.
func (l *Link) CheckSent(ctx context.Context, last Position, waiting func(why string)) error {
	x := l.newExchange(Request{Round: Round{Position: last}, Waiting: waiting})
	x.asksOnly = true
	if err := l.Transport.Drive(ctx, l.down(), x); err != nil {
		return err
	}
	x.tell("")
	return x.err
}

func (l *Link) newExchange(q Request) *exchange {
	var seq [8]byte
	rand.Read(seq[:]) // so that no earlier status passes for an answer
	x := &exchange{Member: l.Member, Request: q, seq: binary.LittleEndian.Uint64(seq[:]) >> 1}
	x.fresh = x.seq + 1
	for _, at := range q.Ended {
		x.notices = append(x.notices, l.notice(at))
	}
	return x
}
