package chaos

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/system/clock"
)

// Names of the certificates besides the nodes' own.
const (
	operatorName = "operator"
	tapName      = "tap"
)

// cluster is the processes, with a proxy before each port of a coordinator.
type cluster struct {
	o            Options
	base         *bases.Source // of the jobs; nil for a shipped one
	config       string        // of the jobs, as the cluster is given it
	images       string        // where they lie
	due          []string      // of Options.Faults, those that have struck no coordinator yet
	coordinators []*node
	workers      []*node
	client       *api.Client
	closeClient  func()
	tap          *tap
	fail         context.CancelCauseFunc
	makers       makers

	mu     sync.Mutex
	report Report
	times  map[string][]float64
	begun  time.Time
}

func (c *cluster) nodes() []*node { return slices.Concat(c.coordinators, c.workers) }

// broken notes the first violation and ends everything.
func (c *cluster) broken(text string) {
	c.mu.Lock()
	first := c.report.Violation == ""
	if first {
		c.report.Violation = text
	}
	c.mu.Unlock()
	if first {
		c.o.Say("VIOLATION: " + text)
		c.fail(fmt.Errorf("%s", text))
	}
}

func (c *cluster) certs() string { return filepath.Join(c.o.Out, "certs") }

// start makes certificates, ports and proxies, and starts the processes.
func (c *cluster) start() error {
	nodes := []certs.Node{{Name: operatorName, Role: certs.Operator}, {Name: tapName, Role: certs.Coordinator}}
	for i := range c.o.Coordinators {
		nodes = append(nodes, certs.Node{Name: fmt.Sprintf("c%d", i+1), Role: certs.Coordinator})
	}
	for i := range c.o.Workers {
		nodes = append(nodes, certs.Node{Name: fmt.Sprintf("w%d", i+1), Role: certs.Worker})
	}
	if err := certs.Init(c.certs(), nodes); err != nil {
		return err
	}
	for _, folder := range []string{"logs", "state"} {
		if err := os.MkdirAll(filepath.Join(c.o.Out, folder), 0o700); err != nil {
			return err
		}
	}
	if err := c.describe(); err != nil {
		return err
	}
	identity, err := certs.Load(filepath.Join(c.certs(), operatorName))
	if err != nil {
		return err
	}
	var direct []string
	for _, n := range c.coordinators {
		direct = append(direct, n.port)
	}
	http := peer.NewClient(identity, "")
	c.closeClient = http.CloseIdleConnections
	if c.client, err = api.NewClient(api.ClientOptions{Addresses: direct, HTTP: http}); err != nil {
		return err
	}
	for _, n := range c.nodes() {
		if err := n.start(); err != nil {
			return err
		}
		if n == c.coordinators[0] { // only this once does it begin a cluster
			n.args = slices.DeleteFunc(n.args, func(a string) bool { return a == "--init" })
		}
	}
	return nil
}

// describe fills in the nodes.
func (c *cluster) describe() error {
	const each = 4
	ports, err := freePorts(each*c.o.Coordinators + c.o.Workers)
	if err != nil {
		return err
	}
	local := func(port string) string { return "127.0.0.1:" + port }
	make := func(name, command string) *node {
		return &node{name: name, program: c.o.Program, log: filepath.Join(c.o.Out, "logs", name+".log"), broken: c.broken,
			args: []string{command, "--identity", filepath.Join(c.certs(), name)}}
	}
	var join []string
	for i := range c.o.Coordinators {
		n := make(fmt.Sprintf("c%d", i+1), "coordinator")
		own := ports[each*i:]
		n.state = filepath.Join(c.o.Out, "state", n.name)
		n.dir = filepath.Join(c.o.Out, "mounts", n.name)
		if err := c.mount(n); err != nil {
			return err
		}
		n.port, n.busURL = local(own[0]), "tls://"+local(own[1])
		var mapped []string
		for _, port := range own[:3] {
			p, err := faultproxy.ListenOn("127.0.0.1:0", local(port), c.whose)
			if err != nil {
				return err
			}
			n.proxies = append(n.proxies, p)
			mapped = append(mapped, strings.TrimPrefix(p.Addr(), "127.0.0.1:"))
		}
		join = append(join, n.proxies[0].Addr())
		n.args = append(n.args, "--state", n.state, "--listen", local(own[0]), "--bus", local(own[1]), "--routes", local(own[2]),
			"--admin", local(own[3]), "--advertise-ports", strings.Join(mapped, ","))
		c.coordinators = append(c.coordinators, n)
	}
	for i := range c.o.Workers {
		n := make(fmt.Sprintf("w%d", i+1), "worker")
		n.state = filepath.Join(c.o.Out, "state", n.name)
		n.args = append(n.args, "--threads", "1", "--cache", n.state, "--admin", local(ports[each*c.o.Coordinators+i]))
		c.workers = append(c.workers, n)
	}
	for _, n := range c.nodes() {
		n.args = append(n.args, "--join", strings.Join(join, ","))
	}
	c.coordinators[0].args = append(c.coordinators[0].args, "--init")
	return nil
}

// close ends all processes.
func (c *cluster) close() {
	for _, n := range c.nodes() {
		n.signal(syscall.SIGCONT)
		n.end(syscall.SIGKILL)
	}
	for _, n := range c.nodes() {
		for _, p := range n.proxies {
			p.Close()
		}
	}
	if c.closeClient != nil {
		c.closeClient()
	}
}

// leader is the coordinator that leads, as far as one of them knows; nil if none
// is known.
func (c *cluster) leader(ctx context.Context) (*node, api.Status) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	s, err := c.client.Status(ctx)
	if err != nil {
		return nil, s
	}
	i := slices.IndexFunc(c.coordinators, func(n *node) bool { return n.name == s.Leader })
	if i < 0 {
		return nil, s
	}
	return c.coordinators[i], s
}

// replicaID is a coordinator's id in raft, which is another with each disk; "" if it has none.
func replicaID(s api.Status, n *node) string {
	for _, r := range s.Replicas {
		if r.Name == n.name {
			return r.ID
		}
	}
	return ""
}

// whole waits until all coordinators are voters that answer, none by an id that is gone.
func (c *cluster) whole(ctx context.Context, gone ...string) bool {
	for ctx.Err() == nil {
		_, s := c.leader(ctx)
		good := 0
		for _, r := range s.Replicas {
			if (r.Role == api.Leads || r.Role == api.Follows) && !slices.Contains(gone, r.ID) {
				good++
			}
		}
		if good == c.o.Coordinators && len(s.Replicas) == good {
			return true
		}
		clock.Sleep(ctx, lookEvery)
	}
	return false
}
