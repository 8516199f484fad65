package bus

import (
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
)

func TestAWatchedConnectionEndsOnlyWithoutPongs(t *testing.T) {
	t.Parallel()
	s := start(t, Options{})
	answered := dial(t, s.Connect, Watched)
	key, err := userKey(s.Identity())
	if err != nil {
		t.Fatal(err)
	}
	way, goOn := &stopped{Server: s.inside().nats}, make(chan struct{})
	c, err := connect("", label(s.Identity().Peer)+" "+Watched, key, nats.InProcessServer(way))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	defer close(goOn)
	way.until.Store(&goOn)
	select {
	case <-c.Closed():
	case <-time.After(maxPings * pingInterval): // then any connection would end
		t.Fatal("the connection outlived its pongs")
	}
	if !errors.Is(c.Cause(), nats.ErrStaleConnection) {
		t.Errorf("it ended with: %v", c.Cause())
	}
	if err := answered.Flush(); err != nil {
		t.Errorf("a connection that gets its pongs ended too: %v", err)
	}
}
