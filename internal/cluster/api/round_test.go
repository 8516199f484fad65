package api

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"
)

// TestASilentLeaderHoldsNobodyUp: it took the request and says nothing; a follower
// takes it for the leader at first, and knows its successor later.
func TestASilentLeaderHoldsNobodyUp(t *testing.T) {
	c, err := NewClient(ClientOptions{Addresses: []string{"silent:1", "follower:1"}})
	if err != nil {
		t.Fatal(err)
	}
	var asked atomic.Int32
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	answer, err := c.round(ctx, time.Millisecond, func(ctx context.Context, address string) ([]byte, error) {
		switch address {
		case "silent:1":
			<-ctx.Done()
			return nil, unreachable{ctx.Err()}
		case "follower:1":
			if asked.Add(1) < 3 {
				return nil, NotLeader{"silent:1"}
			}
			return nil, NotLeader{"next:1"}
		}
		return []byte(address), nil
	})
	if err != nil || string(answer) != "next:1" {
		t.Errorf("%q, %v", answer, err)
	}
	if first := c.candidates()[0]; first != "next:1" {
		t.Errorf("the next request asks %s first", first)
	}
}

// TestTheLeadersReasonIsTold: whom else is asked knows only who leads, or not even that.
func TestTheLeadersReasonIsTold(t *testing.T) {
	for _, order := range [][]string{{"follower:1", "leader:1", "cut-off:1"}, {"leader:1", "follower:1", "cut-off:1"}, {"cut-off:1", "dead:1", "leader:1", "follower:1"}} {
		c, err := NewClient(ClientOptions{Addresses: order})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.round(t.Context(), oneByOne, func(_ context.Context, address string) ([]byte, error) {
			switch address {
			case "leader:1":
				return nil, errors.New("the reason")
			case "follower:1":
				return nil, NotLeader{"leader:1"}
			case "cut-off:1":
				return nil, NotLeader{}
			}
			return nil, unreachable{errors.New(address)}
		})
		if err == nil || err.Error() != "the reason" {
			t.Errorf("%q: %v", order, err)
		}
	}
}

// TestStreamsAreAskedForOneByOne: two would write to one place.
func TestStreamsAreAskedForOneByOne(t *testing.T) {
	c, err := NewClient(ClientOptions{Addresses: []string{"a:1", "b:1", "c:1"}})
	if err != nil {
		t.Fatal(err)
	}
	var at atomic.Int32
	_, err = c.round(t.Context(), oneByOne, func(_ context.Context, address string) ([]byte, error) {
		if at.Add(1) > 1 {
			t.Error("two attempts at once")
		}
		defer at.Add(-1)
		time.Sleep(20 * time.Millisecond)
		return nil, unreachable{errors.New(address)}
	})
	if err == nil || err.Error() != "no coordinator can be reached at a:1, b:1, c:1: a:1" {
		t.Error(err)
	}
}
