package cluster

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/network/wire"
)

// Address is where other machines reach this one: a host and the first of its ports.
type Address struct {
	Host string
	Port int
}

const defaultPort = 7400

// A machine's ports, counted from its first. From defaultPort on they are the defaults of the
// commands coordinator and worker.
const (
	listenPort = iota
	busPort
	routesPort
	coordinatorAdminPort
	workerAdminPort
	ringPort
)

// ParseAddress reads HOST or HOST:PORT.
func ParseAddress(text string) (Address, error) {
	a := Address{strings.Trim(text, "[]"), defaultPort}
	if host, port, err := net.SplitHostPort(text); err == nil {
		a.Host = host
		a.Port, _ = strconv.Atoi(port) // 0 is refused below
	}
	ip, err := netip.ParseAddr(a.Host)
	switch {
	case err == nil && ip.IsUnspecified():
		return a, fmt.Errorf("no other machine can reach %s; give this machine's own address, such as 10.0.0.1", text)
	case a.Host == "" || err != nil && strings.ContainsAny(a.Host, ":/?#@, ") || a.Port < 1 || a.Port+ringPort > 65535 || !wire.ValidAddress(a.String()):
		return a, fmt.Errorf("%q is not an address; give HOST or HOST:PORT, such as 10.0.0.1", text)
	}
	return a, nil
}

// AddressToward is this machine's address on its route to another. No packet is sent.
func AddressToward(other Address) (Address, error) {
	conn, err := net.Dial("udp", other.String())
	if err != nil {
		return Address{}, fmt.Errorf("there is no route to %s: %w", other.Host, err)
	}
	defer conn.Close()
	return Address{conn.LocalAddr().(*net.UDPAddr).IP.String(), defaultPort}, nil
}

// String is the HOST:PORT of the first port.
func (a Address) String() string { return a.on(a.Host, listenPort) }

func (a Address) on(host string, port int) string {
	return net.JoinHostPort(host, strconv.Itoa(a.Port+port))
}

// listen is where a port is opened: for a host name on all interfaces, since many systems resolve
// their own name to a loopback address.
func (a Address) listen(port int) string {
	if net.ParseIP(a.Host) == nil && a.Host != "localhost" {
		return a.on("", port)
	}
	return a.on(a.Host, port)
}

// admin is always a loopback address: the port has no password.
func (a Address) admin(port int) string {
	if net.ParseIP(a.Host).IsLoopback() {
		return a.on(a.Host, port)
	}
	return a.on("127.0.0.1", port)
}

// CheckPorts says why a coordinator could not listen here.
func (a Address) CheckPorts() error {
	for _, address := range []string{a.listen(listenPort), a.listen(busPort), a.listen(routesPort), a.admin(coordinatorAdminPort)} {
		l, err := net.Listen("tcp", address)
		if err != nil {
			return fmt.Errorf("%w; give an address of this machine, and as HOST:PORT the first of %d free ports", err, ringPort+1)
		}
		_ = l.Close() // nothing was accepted
	}
	return nil
}
