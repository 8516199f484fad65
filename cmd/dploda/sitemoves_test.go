package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// move gives a coordinator that does not run other ports, and tells all that are started from
// now on, and the operator.
func (s *site) move(names ...string) {
	s.t.Helper()
	flag := func(args []string, name string) *string { return &args[slices.Index(args, name)+1] }
	join := strings.Split(s.address, ",")
	for _, name := range names {
		args := s.args[name]
		i := slices.Index(join, *flag(args, "--listen"))
		for _, port := range []string{"--listen", "--bus", "--routes"} {
			*flag(args, port) = freeport.Address(s.t)
		}
		join[i], s.buses[i] = *flag(args, "--listen"), *flag(args, "--bus")
	}
	s.operate(join)
	for _, args := range s.args {
		*flag(args, "--join") = s.address
	}
}

// TestSiteMoves: coordinators go to other addresses while a job is under way, and it ends with
// the very bits and with every charge. Where the others lead, a new start is all; where all
// have moved, each folder is told, which is refused while one answers where it was.
func TestSiteMoves(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	newSite(t, 3, 2, false).suffer(longTiny(t, "1"), 3, 2, []disturbance{
		{"all", func(s *site, _ api.Job) {
			readdress := func(name string) (code int, stderr string) {
				args := []string{"replicas", "readdress", "--state", s.state(name), "--identity", s.folder + "/" + name}
				for i, address := range strings.Split(s.address, ",") {
					args = append(args, s.names[i]+"="+address)
				}
				code, _, stderr = run(s.t, args...)
				return code, stderr
			}
			s.kill("c1")
			old := s.address
			s.move("c1", "c2", "c3")
			if code, stderr := readdress("c1"); code != exitFailed || !strings.Contains(stderr, " still answers at "+strings.Split(old, ",")[1]) && !strings.Contains(stderr, " still answers at "+strings.Split(old, ",")[2]) {
				s.t.Errorf("exit code %d: %s", code, stderr)
			}
			s.kill("c2", "c3", "w1", "w2")
			s.up("c1", "c2")
			s.wait("advice", func() bool {
				return strings.Contains(s.running["c1"].stderr.String(), "nobody leads, and by its log it is at "+strings.Split(old, ",")[0]+": if the others were moved, too, stop them all")
			})
			if code, stdout, _ := run(s.t, "status", "--cluster", s.address, "--identity", s.folder+"/op"); code != exitFailed || !strings.Contains(stdout, "if they were moved to other addresses, see 'dploda replicas readdress --help'") {
				s.t.Errorf("exit code %d: %s", code, stdout)
			}
			s.kill("c1", "c2")
			for _, name := range []string{"c1", "c2"} { // a majority; c3 hears of it from them
				if code, stderr := readdress(name); code != 0 {
					s.t.Fatalf("exit code %d: %s", code, stderr)
				}
			}
			s.up(s.names...)
		}},
		{"one that follows, then the leader", func(s *site, _ api.Job) {
			leads, follows := s.leader()
			for _, name := range []string{follows, leads} {
				s.kill(name)
				s.move(name)
				s.up(name)
				s.ready(3, 2)
			}
		}},
	})
}
