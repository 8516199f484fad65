package chaos

import (
	"net"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"
)

// TestConnectionsHaveTheirMakers: who dials is known as soon as the connection is there,
// and many who dial at once need few lists of all connections.
func TestConnectionsHaveTheirMakers(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{workers: []*node{{name: "w1", cmd: &exec.Cmd{Process: self}}}}
	lists := 0
	c.makers.list = func() map[string]string {
		lists++
		names := c.connections()
		time.Sleep(20 * time.Millisecond) // as on a machine with many connections
		return names
	}
	const dials = 50
	var asking sync.WaitGroup
	for range dials {
		to, err := net.Dial("tcp4", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer to.Close()
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		asking.Go(func() {
			if name := c.whose(conn); name != "w1" {
				t.Errorf("a connection of w1 is taken for one of %q", name)
			}
		})
	}
	asking.Wait()
	if lists > dials/2 {
		t.Errorf("%d lists for %d connections", lists, dials)
	}
}
