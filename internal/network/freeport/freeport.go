// Package freeport finds ports for processes that are started on this machine a moment later. It is not in
// internal/testkit because `dploda chaos` and the trial clusters use it too.
package freeport

import (
	"errors"
	"net"
	"os"
	"strconv"
	"sync"
)

// Systems give connections ports of their own from 32768 on. One of those, free when
// it was looked at, may be taken when its process comes to listen.
const first, last = 10000, 32767

var (
	mu   sync.Mutex
	next = first + os.Getpid()*61%(last-first) // other processes look, too
	held []net.PacketConn                      // open as long as this process lives
)

// Address is 127.0.0.1 with a port from Take, for a test's server that starts later or restarts.
func Address(t interface{ Fatal(...any) }) string {
	port, err := Take()
	if err != nil {
		t.Fatal(err)
	}
	return net.JoinHostPort("127.0.0.1", port)
}

// Take returns a port of 127.0.0.1 on which nobody listens. No other call returns it
// again while this process lives, not even in another process.
func Take() (string, error) {
	mu.Lock()
	defer mu.Unlock()
	for range last - first {
		if next++; next > last {
			next = first
		}
		address := net.JoinHostPort("127.0.0.1", strconv.Itoa(next))
		// The same port of UDP, which nobody needs, tells other processes that it was given.
		mark, err := net.ListenPacket("udp", address)
		if err != nil {
			continue
		}
		l, err := net.Listen("tcp", address)
		if err != nil {
			mark.Close()
			continue
		}
		held = append(held, mark)
		return strconv.Itoa(next), l.Close()
	}
	return "", errors.New("no port of 127.0.0.1 is free")
}
