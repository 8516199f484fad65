package sites

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
)

// A Link is a site's way to the others. It is for one goroutine. Its methods wait as long as their context lasts.
type Link struct {
	*Member
	Transport Transport
}

// A Request is a site's part of a round.
type Request struct {
	Round    Round
	Standing Standing
	Dim      int     // of the vector before its masks
	Masked   []int32 // nil if it was lost; the relay may still have it
	// Ticket is the id of the charge that paid for the step's share.
	Ticket [16]byte
	// Earlier returns the site's State at a position that it has reached, with the total if it has committed one there.
	Earlier func(Position) (state [32]byte, total []int32)
	// Ended are the positions at which earlier phases ended without a total.
	Ended []Position
	// Waiting is told, whenever that changes, why the total has not come; "" once it has.
	Waiting func(why string)
}

// Meet returns once every remaining site has signed a Standing with the same roster. It sends no vector.
func (l *Link) Meet(ctx context.Context, q Request) error {
	x := l.newExchange(q)
	x.asksOnly = true
	_, err := l.drive(ctx, x)
	return err
}

// ticketWords is the length of a ticket in a vector.
const ticketWords = 4

var errOtherTicket = errors.New("the other sites were told of another summand of this site than it has")

// Attempt exchanges the sites' tickets of a step, and returns the hash of them all. Masks that are keyed by it are
// never those of another share of this site, whatever the others have sent, since its own ticket is among them.
func (l *Link) Attempt(ctx context.Context, q Request) ([32]byte, error) {
	own := l.ticketVector(q.Ticket)
	q.Round.Stage = stageTickets
	q.Dim = len(own)
	q.Masked = l.Mask(q.Round, own)
	all, err := l.Add(ctx, q)
	if err != nil {
		return [32]byte{}, err
	}
	if at := l.self * ticketWords; !slices.Equal(all[at:][:ticketWords], own[at:][:ticketWords]) {
		return [32]byte{}, errOtherTicket
	}
	return sha256.Sum256(appendWords([]byte("dploda attempt\n"), all)), nil
}

// ticketVector returns a vector with a place for each site's ticket, and this site's in it.
func (m *Member) ticketVector(ticket [16]byte) []int32 {
	vector := make([]int32, ticketWords*len(m.roster.Keys))
	for i := range ticketWords {
		vector[m.self*ticketWords+i] = int32(binary.LittleEndian.Uint32(ticket[4*i:]))
	}
	return vector
}

// Add returns the sum of all remaining sites' vectors.
func (l *Link) Add(ctx context.Context, q Request) ([]int32, error) {
	return l.drive(ctx, l.newExchange(q))
}

// Fetch returns the step's total as the site of an AheadError has committed it.
func (l *Link) Fetch(ctx context.Context, q Request, from int) ([]int32, error) {
	return l.Add(ctx, q.handOver(from))
}

func (q Request) handOver(from int) Request {
	q.Round.Stage = stageHandOver
	q.Round.From = uint8(from)
	q.Round.Attempt = [32]byte{}
	q.Masked = nil
	return q
}

func (l *Link) drive(ctx context.Context, x *exchange) ([]int32, error) {
	if err := l.Transport.Drive(ctx, l.down(), x); err != nil {
		return nil, err
	}
	x.tell("")
	return x.sum, x.err
}

func (l *Link) newExchange(q Request) *exchange {
	var seq [8]byte
	rand.Read(seq[:]) // so that no earlier status passes for an answer
	x := &exchange{Member: l.Member, Request: q, seq: binary.LittleEndian.Uint64(seq[:]) >> 1}
	x.fresh = x.seq + 1
	x.standing = l.signStanding(q.Standing)
	for _, at := range q.Ended {
		x.notices = append(x.notices, l.notice(at))
	}
	return x
}
