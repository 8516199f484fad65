package cluster

import (
	"fmt"
	"net"

	"github.com/dploda/dploda/internal/network/wire"
)

// Links are what a ring's chunks can travel over, by --link of the coordinators.
const (
	LinkNATS   = "nats"   // the message bus
	LinkDirect = "direct" // straight from worker to worker
)

func checkLink(link string) error {
	switch link {
	case "", LinkNATS, LinkDirect:
		return nil
	}
	return fmt.Errorf("--link is %q; it can be %s or %s", link, LinkNATS, LinkDirect)
}

// ring checks where the neighbours of a worker's ring reach it, and that the port
// can be used: it is opened each time the worker joins.
func (o WorkerOptions) ring() error {
	if o.RingListen == "" {
		if o.RingAdvertise != "" {
			return fmt.Errorf("--ring-advertise %s says where --ring-listen is reached, which is missing", o.RingAdvertise)
		}
		return nil
	}
	if o.RingAdvertise != "" && !wire.ValidAddress(o.RingAdvertise) {
		return fmt.Errorf("--ring-advertise %q is not an address; give HOST:PORT", o.RingAdvertise)
	}
	host, _, err := net.SplitHostPort(o.RingListen)
	if err != nil {
		return fmt.Errorf("--ring-listen %q is not an address; give HOST:PORT, such as 10.0.0.1:7405", o.RingListen)
	}
	if ip := net.ParseIP(host); o.RingAdvertise == "" && (host == "" || ip != nil && ip.IsUnspecified()) {
		return fmt.Errorf("--ring-listen %s names no host; give one, or say with --ring-advertise HOST:PORT how other workers reach this one", o.RingListen)
	}
	l, err := net.Listen("tcp", o.RingListen)
	if err != nil {
		return fmt.Errorf("--ring-listen %s cannot be used (%w); choose another address", o.RingListen, err)
	}
	return l.Close()
}
