package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/network/faultproxy"
)

// TestSiteFigures measures what docs/results tells of a cluster. It judges
// nothing, and means something on a machine that does nothing else:
//
//	DPLODA_FIGURES=1 go test ./cmd/dploda -run TestSiteFigures -v -timeout 30m
func TestSiteFigures(t *testing.T) {
	if os.Getenv("DPLODA_FIGURES") == "" || runtime.GOOS != "linux" {
		t.Skip("measures for minutes: runs with DPLODA_FIGURES=1 on Linux")
	}
	config := figuresConfig(t, 32, 600)
	s := newSite(t, 3, 2, false)
	var worker, leader, follows, carries, transfer, leaves, joins, step []time.Duration
	for range 5 {
		s.up(s.names...)
		s.ready(3, 2)
		j := s.submit(config)
		s.released(j, 20)
		step = append(step, s.steps(j, 30)/30)

		worker = append(worker, s.gap(j, func() { s.kill("w1") }))
		begin := time.Now()
		s.up("w1")
		s.wait("the worker", func() bool {
			st, ok := s.ask()
			return ok && len(st.Workers) == 2
		})
		joins = append(joins, time.Since(begin)+s.steps(j, 1))

		_, f := s.leader()
		follows = append(follows, s.gap(j, func() { s.kill(f) }))
		s.up(f)
		s.ready(3, 2)
		l, f := s.leader()
		s.lead(f) // the workers stay on the bus of the one that led
		s.steps(j, 5)
		carries = append(carries, s.gap(j, func() { s.kill(l) }))
		s.up(l)
		s.ready(3, 2)
		l, _ = s.leader()
		leader = append(leader, s.gap(j, func() { s.kill(l) }))
		s.up(l)
		s.ready(3, 2)

		l, _ = s.leader()
		p := s.running[l]
		delete(s.running, l)
		begin = time.Now()
		transfer = append(transfer, s.gap(j, func() {
			p.strike(syscall.SIGTERM)
			leaves = append(leaves, time.Since(begin))
		})+leaves[len(leaves)-1])
		s.up(l)
		s.complete(j)
	}
	for _, row := range []struct {
		what  string
		times []time.Duration
	}{
		{"one step, two workers", step},
		{"SIGKILL of a worker to the next released step", worker},
		{"SIGKILL of a follower to the next released step", follows},
		{"the same of a follower that carries the workers", carries},
		{"SIGKILL of the leader to the next released step", leader},
		{"SIGTERM of the leader to its end", leaves},
		{"SIGTERM of the leader to the next released step", transfer},
		{"start of a worker to the next released step with it", joins},
	} {
		slices.Sort(row.times)
		t.Logf("%-52s median %v, most %v", row.what, row.times[len(row.times)/2].Round(time.Millisecond), row.times[len(row.times)-1].Round(time.Millisecond))
	}
	for _, name := range s.names {
		if strings.HasPrefix(name, "c") && s.running[name] != nil {
			t.Logf("most memory of %s: %s", name, highWater(s.running[name].cmd.Process.Pid))
		}
	}
}

// TestSiteRecovery measures how long a run stands still when the coordinator that
// leads stops without a word, or when only its message bus falls silent, with all
// workers on that bus: the worst case. It judges nothing:
//
//	DPLODA_FIGURES=1 go test ./cmd/dploda -run TestSiteRecovery -v -timeout 30m
func TestSiteRecovery(t *testing.T) {
	if os.Getenv("DPLODA_FIGURES") == "" || runtime.GOOS != "linux" {
		t.Skip("measures for minutes: runs with DPLODA_FIGURES=1 on Linux")
	}
	config := figuresConfig(t, 32, 1000)
	s := newSite(t, 3, 3, true)
	s.ready(3, 3)
	j := s.submit(config)
	s.released(j, 20)
	var stopped, silent, killed []time.Duration
	// All workers start anew and come to the first bus, c1's, which is to lead.
	gather := func() {
		s.lead("c1")
		s.kill("w1", "w2", "w3")
		s.up("w1", "w2", "w3")
		s.ready(3, 3)
		s.steps(j, 5)
	}
	still := func(happens func()) time.Duration {
		at := s.count(j)
		happens()
		begin := time.Now()
		s.released(j, at+3) // what was under way may still be released
		return time.Since(begin)
	}
	for range 5 {
		gather()
		asleep := s.running["c1"]
		delete(s.running, "c1")
		stopped = append(stopped, still(func() { _ = asleep.cmd.Process.Signal(syscall.SIGSTOP) }))
		_ = asleep.cmd.Process.Signal(syscall.SIGCONT)
		s.running["c1"] = asleep

		gather()
		proxies := s.proxies["c1"]
		silence := func(f faultproxy.Fault) {
			for _, p := range proxies[1:] { // bus and routes
				p.Set(f)
			}
		}
		silent = append(silent, still(func() { silence(faultproxy.Partition) }))
		silence(faultproxy.Fault{})

		gather()
		killed = append(killed, still(func() { s.kill("c1") }))
		s.up("c1")
		s.ready(3, 3)
		t.Logf("stopped %v, silent %v, killed %v", stopped[len(stopped)-1], silent[len(silent)-1], killed[len(killed)-1])
	}
	for _, row := range []struct {
		what  string
		times []time.Duration
	}{
		{"SIGSTOP of the leader to the third released step", stopped},
		{"the leader's bus and routes silent to the third released step", silent},
		{"SIGKILL of the leader to the third released step", killed},
	} {
		slices.Sort(row.times)
		t.Logf("%-62s median %v, least %v, most %v", row.what, row.times[len(row.times)/2].Round(time.Millisecond), row.times[0].Round(time.Millisecond), row.times[len(row.times)-1].Round(time.Millisecond))
	}
	if dir := os.Getenv("DPLODA_FIGURES_LOGS"); dir != "" {
		for name, p := range s.running {
			p.strike(syscall.SIGTERM)
			_ = os.WriteFile(filepath.Join(dir, name+".log"), []byte(p.stderr.String()), 0o600)
		}
	}
}

// TestSiteThroughput measures images per second and bytes on loopback a step with
// one and with two workers of one thread.
func TestSiteThroughput(t *testing.T) {
	if os.Getenv("DPLODA_FIGURES") == "" || runtime.GOOS != "linux" {
		t.Skip("measures for minutes: runs with DPLODA_FIGURES=1 on Linux")
	}
	const batch, steps = 256, 24
	config := figuresConfig(t, batch, steps)
	var models []model
	for _, coordinators := range []int{1, 3} {
		for workers := 1; workers <= 2; workers++ {
			s := newSite(t, coordinators, workers, false)
			s.ready(coordinators, workers)
			j := s.submit(config)
			s.released(j, 4)
			before := loopbackBytes(t)
			took := s.steps(j, steps/2)
			carried := loopbackBytes(t) - before
			t.Logf("%d coordinators, %d workers: %.1f images/s, %v a step, %.0f kB on loopback a step", coordinators, workers,
				batch*steps/2/took.Seconds(), (took / (steps / 2)).Round(time.Millisecond), carried/1e3/(steps/2))
			models = append(models, s.complete(j))
			s.end()
		}
	}
	for _, m := range models {
		if m != models[0] {
			t.Error("another number of workers gives another model")
		}
	}
}

func figuresConfig(t *testing.T, batch, steps int) string {
	t.Helper()
	path := longTiny(t, "1")
	text := strings.NewReplacer("batch: 32, steps: 40", fmt.Sprintf("batch: %d, steps: %d", batch, steps), "train_images: 300", "train_images: 2000", "nominal_size: 300", "nominal_size: 2000").Replace(string(read(t, path)))
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// lead waits until this coordinator leads, which it asks for.
func (s *site) lead(name string) {
	s.t.Helper()
	s.wait(name+" to lead", func() bool {
		if l, _ := s.leader(); l == name {
			return true
		}
		st, _ := s.ask()
		for _, r := range st.Replicas {
			if r.Name == name {
				_ = s.client.TransferLeadership(s.t.Context(), r.ID) // asked again until it leads
			}
		}
		return false
	})
}

// steps is how long the next n released steps take, from one to another.
func (s *site) steps(j api.Job, n int) time.Duration {
	s.t.Helper()
	s.released(j, s.count(j)+1)
	begin, at := time.Now(), s.count(j)
	s.released(j, at+n)
	return time.Since(begin)
}

// gap is the time from the end of what happens to the next released step.
func (s *site) gap(j api.Job, happens func()) time.Duration {
	s.t.Helper()
	at := s.count(j)
	happens()
	begin := time.Now()
	s.released(j, max(at, s.count(j))+1)
	return time.Since(begin)
}

// highWater is the most memory that a process had, as Linux tells it.
func highWater(pid int) string {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(b), "VmHWM:")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(line)
}

// loopbackBytes returns how many bytes have passed the loopback device.
func loopbackBytes(t *testing.T) float64 {
	b := string(read(t, "/proc/net/dev"))
	_, rest, _ := strings.Cut(b, "lo:")
	n, err := strconv.ParseFloat(strings.Fields(rest)[0], 64)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
