package chaos

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/network/freeport"
)

// freePorts are for coordinators, which find their own free when they start again.
func freePorts(count int) ([]string, error) {
	found := make([]string, count)
	for i := range found {
		var err error
		if found[i], err = freeport.Take(); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// whose is the node that made a connection to one of the proxies: the system
// knows which process has its other end.
func (c *cluster) whose(conn net.Conn) string {
	return c.makers.of(procAddress(conn.RemoteAddr()) + " " + procAddress(conn.LocalAddr()))
}

// makers knows who made which connection. The system lists all connections of the machine at
// once, thousands on a busy one: whoever asks while others wait for a list takes the next one
// with them. With a list for each, a cluster that dials anew after a fault would wait for
// longer than its handshakes may take.
type makers struct {
	list func() map[string]string // names by connection

	mu    sync.Mutex
	begun time.Time // the newest list was
	names map[string]string
}

func (m *makers) of(connection string) string {
	asked := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.begun.After(asked) { // what was made since is not in it
		m.begun = time.Now()
		m.names = m.list()
	}
	return m.names[connection]
}

// connections maps each TCP connection, as "LOCAL REMOTE" in /proc/net/tcp, to the node that owns it.
func (c *cluster) connections() map[string]string {
	owners := map[string]string{} // by what the system calls a socket
	for _, n := range c.nodes() {
		folder := fmt.Sprintf("/proc/%d/fd", n.pid())
		files, _ := os.ReadDir(folder)
		for _, f := range files {
			if to, err := os.Readlink(filepath.Join(folder, f.Name())); err == nil {
				owners[to] = n.name
			}
		}
	}
	names := map[string]string{}
	f, err := os.Open("/proc/net/tcp")
	if err != nil {
		return names
	}
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		if fields := strings.Fields(s.Text()); len(fields) > 9 {
			if name, ok := owners["socket:["+fields[9]+"]"]; ok {
				names[fields[1]+" "+fields[2]] = name
			}
		}
	}
	return names
}

func procAddress(a net.Addr) string {
	tcp := a.(*net.TCPAddr)
	ip := tcp.IP.To4()
	return fmt.Sprintf("%02X%02X%02X%02X:%04X", ip[3], ip[2], ip[1], ip[0], tcp.Port)
}

// disturb sets a fault between a node and all others: to it, and what it has
// dialled itself. The zero fault heals.
func (c *cluster) disturb(n *node, f faultproxy.Fault) {
	for _, p := range n.proxies {
		p.Set(f)
	}
	for _, other := range c.coordinators {
		if other != n {
			for _, p := range other.proxies {
				p.SetFrom(n.name, f)
			}
		}
	}
}

// cut resets all connections of a node.
func (c *cluster) cut(n *node) {
	for _, p := range n.proxies {
		p.Cut()
	}
	for _, other := range c.coordinators {
		if other != n {
			for _, p := range other.proxies {
				p.Cut(n.name)
			}
		}
	}
}
