package freeport

import (
	"net"
	"strconv"
	"testing"
)

// Ports are free, below those that connections get by themselves, and not given twice.
func TestTake(t *testing.T) {
	given := map[string]bool{}
	for range 50 {
		port, err := Take()
		if err != nil {
			t.Fatal(err)
		}
		if n, err := strconv.Atoi(port); err != nil || n < first || n > last || given[port] {
			t.Errorf("port %q", port)
		}
		given[port] = true
	}
	taken, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(next+1))
	if err != nil {
		t.Skipf("another process listens there: %v", err)
	}
	defer taken.Close()
	if port, err := Take(); err != nil || "127.0.0.1:"+port == taken.Addr().String() {
		t.Errorf("a port that is taken: %s, %v", port, err)
	}
}

// A port that was given is given by no other process, although nobody listens yet: here
// one that looks at the same numbers.
func TestTakeOfTwoProcesses(t *testing.T) {
	given, err := Take()
	if err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	next--
	mu.Unlock()
	if again, err := Take(); err != nil || again == given {
		t.Errorf("port %s, then %s, %v", given, again, err)
	}
}
