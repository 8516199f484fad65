package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// unwritable lets a coordinator write no file any more, as a full disk does, until
// the returned function is called. It needs no rights.
func (s *site) unwritable(name string) (writable func()) {
	s.t.Helper()
	pid := s.running[name].cmd.Process.Pid
	var was unix.Rlimit
	if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: 0, Max: unix.RLIM_INFINITY}, &was); err != nil {
		s.t.Skipf("needs a system that lets the size of files of another process be limited: %v", err)
	}
	return func() {
		if err := unix.Prlimit(pid, unix.RLIMIT_FSIZE, &was, nil); err != nil {
			s.t.Error(err)
		}
	}
}

// says waits until a coordinator that knows of no leader tells one of the sentences in its
// status.
func (s *site) says(name string, sentences ...string) {
	s.t.Helper()
	id, err := certs.Load(filepath.Join(s.folder, "op"))
	if err != nil {
		s.t.Fatal(err)
	}
	http := peer.NewClient(id, "")
	defer http.CloseIdleConnections()
	args := s.args[name]
	s.wait(name+" says: "+strings.Join(sentences, ", or "), func() bool {
		// A new one each time: it learns of the others.
		c, err := api.NewClient(api.ClientOptions{Addresses: []string{args[slices.Index(args, "--listen")+1]}, HTTP: http})
		if err != nil {
			s.t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
		defer cancel()
		st, err := c.Status(ctx)
		notes := strings.Join(st.Notes, "\n")
		return err == nil && st.Replica == name && slices.ContainsFunc(sentences, func(s string) bool { return strings.Contains(notes, s) })
	})
}

// TestSiteSurvivesFullDisks: a coordinator that cannot write waits and says so, the
// others go on, and when there is room it takes part again.
func TestSiteSurvivesFullDisks(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	full := func(s *site, name string) (room func()) {
		writable := s.unwritable(name)
		s.deaths++
		return writable
	}
	newSite(t, 3, 2, false).suffer(longTiny(t, "1"), 3, 2, []disturbance{
		{"the leader's disk is full", func(s *site, j api.Job) {
			leads, _ := s.leader()
			defer full(s, leads)()
			s.wait("another leader", func() bool {
				st, ok := s.ask()
				return ok && st.Leader != "" && st.Leader != leads
			})
			s.released(j, 12)
			s.says(leads, "cannot write its ledger, and takes no part until it can")
		}},
		{"a follower's disk is full", func(s *site, j api.Job) {
			_, follows := s.leader()
			defer full(s, follows)()
			s.released(j, 12)
			s.wait("the leader misses "+follows, func() bool {
				st, ok := s.ask()
				return ok && slices.ContainsFunc(st.Replicas, func(r api.Replica) bool { return r.Name == follows && r.Role == api.CatchUp }) &&
					strings.Contains(strings.Join(st.Notes, "\n"), "coordinator "+follows+" cannot write its ledger")
			})
		}},
		{"all followers' disks are full", func(s *site, _ api.Job) {
			leads, _ := s.leader()
			for _, name := range []string{"c1", "c2", "c3"} {
				if name != leads {
					defer full(s, name)()
				}
			}
			s.wait("the leader says that nothing goes on", func() bool {
				st, ok := s.ask()
				return ok && strings.Contains(strings.Join(st.Notes, "\n"), "nothing can go on until 2 of the 3 coordinators take what is written")
			})
		}},
		{"all disks are full", func(s *site, _ api.Job) {
			leads, follows := s.leader()
			for _, name := range []string{"c1", "c2", "c3"} {
				if room := full(s, name); name != follows {
					defer room()
				}
			}
			s.says(leads, "cannot write its ledger", "waits for room on its disk") // by which write fails first
			p := s.running[follows]                                                // it ends in order all the same
			delete(s.running, follows)
			if code := p.strike(syscall.SIGTERM); code != 0 {
				s.t.Errorf("exit code %d\n%s", code, lastLines(p.stderr.String(), 20))
			}
			s.up(follows)
		}},
	})
}

// smallDisk puts a coordinator's state on a disk of its own.
func (s *site) smallDisk(name string) {
	s.t.Helper()
	s.kill(name)
	folder, aside := s.state(name), s.state(name)+"-aside"
	if err := errors.Join(os.Rename(folder, aside), os.Mkdir(folder, 0o700), unix.Mount("none", folder, "tmpfs", 0, "size=64m")); err != nil {
		s.t.Fatal(err)
	}
	s.whole.Cleanup(func() { _ = unix.Unmount(folder, unix.MNT_DETACH) })
	if err := os.CopyFS(folder, os.DirFS(aside)); err != nil {
		s.t.Fatal(err)
	}
	s.up(name)
}

// fill fills a coordinator's disk, until the returned function is called.
func (s *site) fill(name string) (room func()) {
	s.t.Helper()
	path := filepath.Join(s.state(name), "filler")
	f, err := os.Create(path)
	for err == nil {
		_, err = f.Write(make([]byte, 1<<12))
	}
	if !errors.Is(err, unix.ENOSPC) {
		s.t.Fatal(err)
	}
	s.deaths++
	return func() {
		// Removing frees nothing while a forked child still has the file open.
		if err := errors.Join(f.Truncate(0), f.Close(), os.Remove(path)); err != nil {
			s.t.Error(err)
		}
	}
}

// TestSiteOnSmallDisks is TestSiteSurvivesFullDisks on disks that are full indeed:
// there the ledger's file has some room inside, and what cannot be written is a
// noised sum, after its charge.
func TestSiteOnSmallDisks(t *testing.T) {
	testtier.Need(t, "takes minutes")
	if os.Getuid() != 0 {
		t.Skip("mounts small disks, which needs root")
	}
	config := longTiny(t, "1")
	t.Run("three", func(t *testing.T) {
		s := newSite(t, 3, 2, false)
		for _, name := range []string{"c1", "c2", "c3"} {
			s.ready(3, 2)
			s.smallDisk(name)
		}
		s.suffer(config, 3, 2, []disturbance{
			{"a follower's disk is full", func(s *site, j api.Job) {
				_, follows := s.leader()
				defer s.fill(follows)()
				s.released(j, 12)
			}},
			{"the leader's disk is full", func(s *site, j api.Job) {
				leads, _ := s.leader()
				defer s.fill(leads)()
				s.wait("another leader", func() bool {
					st, ok := s.ask()
					return ok && st.Leader != "" && st.Leader != leads
				})
				s.released(j, 12)
			}},
		})
	})
	t.Run("alone", func(t *testing.T) {
		s := newSite(t, 1, 2, false)
		s.ready(1, 2)
		s.smallDisk("c1")
		s.suffer(config, 1, 2, []disturbance{{"the only disk is full", func(s *site, _ api.Job) {
			defer s.fill("c1")()
			s.wait("the coordinator says what it waits for", func() bool {
				st, ok := s.ask()
				notes := strings.Join(st.Notes, "\n")
				return ok && (strings.Contains(notes, "waits for room on its disk") || strings.Contains(notes, "cannot write its ledger"))
			})
		}}})
	})
}
