package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/certs"
)

// islands are networks that nothing passes between. All nodes begin on the first,
// where the test itself is.
type islands struct {
	t      *testing.T
	prefix string // of the namespaces' names
}

func ip(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command("ip", args...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func bridge(island int) string { return fmt.Sprint("island", island) }

func (n *islands) space(node string) string { return n.prefix + node }

// hub is where the bridges are: a namespace without the machine's own rules of what
// a bridge may forward.
func (n *islands) hub(args ...string) {
	n.t.Helper()
	ip(n.t, append([]string{"-n", n.space("hub")}, args...)...)
}

// netAddress is of the last byte's node; 254 is the test.
func netAddress(last int) string { return fmt.Sprint("10.213.77.", last) }

// newIslands makes the networks and puts each node into a namespace of its own.
func newIslands(t *testing.T, nodes []string) *islands {
	t.Helper()
	n := &islands{t: t, prefix: fmt.Sprintf("dploda%d-", os.Getpid())}
	n.build(nodes, netAddress)
	own := fmt.Sprint("dploda", os.Getpid()%100000)
	n.hub("link", "add", "test", "type", "veth", "peer", "name", own, "netns", fmt.Sprint(os.Getpid()))
	ip(t, "addr", "add", netAddress(254)+"/24", "dev", own)
	ip(t, "link", "set", own, "up")
	n.move(0, "test")
	n.hub("link", "set", "test", "up")
	return n
}

// build makes the namespaces, which the test's own network does not reach.
func (n *islands) build(nodes []string, address func(last int) string) {
	t := n.t
	t.Helper()
	t.Cleanup(func() { // what was not made cannot be removed; cables go with their ends
		for _, node := range append(nodes, "hub") {
			_ = exec.Command("ip", "netns", "del", n.space(node)).Run()
		}
	})
	ip(t, "netns", "add", n.space("hub"))
	for i := range 3 {
		n.hub("link", "add", bridge(i), "type", "bridge")
		n.hub("link", "set", bridge(i), "up")
	}
	for i, node := range nodes {
		space := n.space(node)
		ip(t, "netns", "add", space)
		n.hub("link", "add", node, "type", "veth", "peer", "name", "eth0", "netns", space)
		ip(t, "-n", space, "addr", "add", address(i+1)+"/24", "dev", "eth0")
		ip(t, "-n", space, "link", "set", "eth0", "up")
		ip(t, "-n", space, "link", "set", "lo", "up")
		n.move(0, node)
		n.hub("link", "set", node, "up")
	}
}

// move puts nodes on an island. Their connections elsewhere fall silent.
func (n *islands) move(island int, nodes ...string) {
	n.t.Helper()
	for _, node := range nodes {
		n.hub("link", "set", node, "master", bridge(island))
	}
}

// newNetSite is newSite of nodes with a network of their own each.
func newNetSite(t *testing.T) (*site, *islands) {
	t.Helper()
	s := &site{t: t, whole: t, folder: filepath.Join(t.TempDir(), "site"), args: map[string][]string{}, running: map[string]*process{}, names: []string{"c1", "c2", "c3", "w1", "w2"}}
	n := newIslands(t, s.names)
	nodes := []certs.Node{{Name: "op", Role: certs.Operator}}
	var join []string
	for i, name := range s.names {
		role := certs.Worker
		if strings.HasPrefix(name, "c") {
			role = certs.Coordinator
			at := netAddress(i + 1)
			join = append(join, at+":7400")
			s.buses = append(s.buses, at+":7401")
			s.args[name] = []string{"coordinator", "--state", s.state(name), "--listen", at + ":7400", "--bus", at + ":7401", "--routes", at + ":7402"}
		} else {
			s.args[name] = []string{"worker", "--threads", "1"}
		}
		nodes = append(nodes, certs.Node{Name: name, Role: role})
	}
	if err := certs.Init(s.folder, nodes); err != nil {
		t.Fatal(err)
	}
	for name, args := range s.args {
		s.args[name] = append(args, "--identity", filepath.Join(s.folder, name), "--admin", "off", "--join", strings.Join(join, ","))
	}
	s.launch = func(name string, more ...string) *process {
		program, err := exec.LookPath("dploda")
		if err != nil {
			t.Fatal(err)
		}
		return startProgram(t, "ip", append(append([]string{"netns", "exec", n.space(name), program}, s.args[name]...), more...)...)
	}
	s.operate(join)
	s.running["c1"] = s.launch("c1", "--init")
	s.up(s.names...)
	t.Cleanup(s.tell)
	return s, n
}

// TestSiteSurvivesPartitions cuts the network of a cluster into islands: the
// majority goes on, a minority and three islands of one wait, and when the cuts heal
// the run ends in the very bits.
func TestSiteSurvivesPartitions(t *testing.T) {
	needNamespaces(t)
	config := longTiny(t, "1")
	s, n := newNetSite(t)
	another := func(s *site, than string) {
		s.wait("another leader", func() bool {
			st, ok := s.ask()
			return ok && st.Leader != "" && st.Leader != than
		})
	}
	s.suffer(config, 3, 2, []disturbance{
		{"the leader alone", func(s *site, j api.Job) {
			leads, _ := s.leader()
			n.move(1, leads)
			s.deaths++
			another(s, leads)
			s.released(j, 12)
			n.move(0, leads)
		}},
		{"the leader and a worker", func(s *site, j api.Job) {
			leads, _ := s.leader()
			n.move(1, leads, "w1")
			s.deaths++
			another(s, leads)
			s.released(j, 12)
			n.move(0, leads, "w1")
		}},
		{"a follower and a worker", func(s *site, j api.Job) {
			_, follows := s.leader()
			n.move(1, follows, "w2")
			s.deaths++
			s.released(j, 12)
			n.move(0, follows, "w2")
		}},
		{"workers and coordinators apart", func(s *site, _ api.Job) {
			n.move(1, "w1", "w2")
			s.deaths++
			s.wait("no worker is there", func() bool {
				st, ok := s.ask()
				return ok && st.Leader != "" && len(st.Workers) == 0
			})
			n.move(0, "w1", "w2")
		}},
		{"three islands", func(s *site, _ api.Job) {
			n.move(1, "c2", "w2")
			n.move(2, "c3")
			s.deaths++
			s.wait("nobody leads", func() bool {
				st, ok := s.ask()
				return ok && st.Leader == ""
			})
			n.move(0, "c2", "c3", "w2")
		}},
	})
}
