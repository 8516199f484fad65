package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// reply is what came of asking one coordinator.
type reply struct {
	address string
	answer  []byte
	err     error
}

// round asks each coordinator once, and one that leads by another's word first. The first
// good answer or refusal is the one.
//
// Where stagger is not 0 the requests are hedged: one that has no answer within it does not keep
// the next from being sent, for a coordinator that is stopped takes connections and says nothing.
func (c *Client) round(ctx context.Context, stagger time.Duration, one attempt) ([]byte, error) {
	ctx, cancel := context.WithCancel(ctx)
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	replies := make(chan reply)
	search := leaderSearch{todo: c.candidates(), pending: map[string]bool{}}
	for ctx.Err() == nil {
		if address, ok := search.next(); ok {
			asking.Go(func() {
				answer, err := one(ctx, address)
				select {
				case replies <- reply{address, answer, err}:
				case <-ctx.Done():
				}
			})
		}
		if len(search.pending) == 0 {
			return nil, search.failure()
		}
		select {
		case <-ctx.Done():
		case <-hedgeAfter(stagger):
			search.overdue()
		case r := <-replies:
			if !errors.As(r.err, new(unreachable)) {
				c.note(r.address)
			}
			if r.err == nil || errors.As(r.err, new(Refused)) {
				return r.answer, r.err
			}
			search.failed(r.address, r.err)
		}
	}
	return nil, ctx.Err()
}

// hedgeAfter never fires for 0.
func hedgeAfter(d time.Duration) <-chan time.Time {
	if d == 0 {
		return nil
	}
	return time.After(d)
}

// leaderSearch decides whom a round asks next, and which error it ends with.
type leaderSearch struct {
	todo, asked []string
	pending     map[string]bool // asked, and without an answer so far
	again       []string        // these named a leader that is pending

	// Errors, the most telling kind first: the leader's own, who leads, that nobody answered.
	ofLeader, redirect, silence error
}

// next returns a coordinator that was not asked yet, which is pending from now on.
func (s *leaderSearch) next() (address string, ok bool) {
	for len(s.todo) > 0 {
		address, s.todo = s.todo[0], s.todo[1:]
		if !slices.Contains(s.asked, address) {
			s.asked, s.pending[address] = append(s.asked, address), true
			return address, true
		}
	}
	return "", false
}

// overdue takes in that the pending ones say nothing. Those that named one of them as the
// leader may know its successor by now.
func (s *leaderSearch) overdue() {
	if len(s.todo) == 0 {
		s.todo, s.again = s.again, nil
		s.asked = slices.DeleteFunc(s.asked, func(a string) bool { return slices.Contains(s.todo, a) })
	}
}

// failed takes in an answer that does not end the round.
func (s *leaderSearch) failed(address string, err error) {
	delete(s.pending, address)
	var other NotLeader
	switch {
	case errors.As(err, new(unreachable)):
		s.silence = cmp.Or(s.silence, err)
	case errors.As(err, &other):
		s.redirect = err
		if s.pending[other.Leader] {
			s.again = append(s.again, address)
		} else if other.Leader != "" {
			s.todo = slices.Insert(s.todo, 0, other.Leader)
		}
	default:
		s.ofLeader = err
	}
}

func (s *leaderSearch) failure() error {
	if err := cmp.Or(s.ofLeader, s.redirect); err != nil {
		return err
	}
	return unreachable{fmt.Errorf("no coordinator can be reached at %s: %w", strings.Join(s.asked, ", "), s.silence)}
}
