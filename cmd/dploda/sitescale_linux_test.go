package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/cluster"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/freeport"
)

// cpuTime is the processor time of all threads of a process.
func cpuTime(t *testing.T, p *process) (sum time.Duration) {
	t.Helper()
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", p.cmd.Process.Pid))
	if len(threads) == 0 {
		t.Skip("this kernel keeps no schedstat")
	}
	for _, path := range threads {
		nanoseconds, _, _ := strings.Cut(string(read(t, path)), " ")
		n, err := strconv.ParseInt(nanoseconds, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		sum += time.Duration(n)
	}
	return sum
}

// TestSiteScale measures the processor time of a single coordinator, which carries the whole
// message bus, for a step of a tiny job. The workers are goroutines of the test, with real
// connections. Heartbeats cost by the second, not by the step: they are measured in the lobby and
// subtracted.
func TestSiteScale(t *testing.T) {
	if os.Getenv("DPLODA_FIGURES") == "" {
		t.Skip("a measurement: runs with DPLODA_FIGURES=1")
	}
	for _, link := range []string{cluster.LinkNATS, cluster.LinkDirect} {
		for _, workers := range []int{2, 8, 32, 64, 128} {
			t.Run(fmt.Sprintf("%s/workers=%d", link, workers), func(t *testing.T) { measureLeader(t, link, workers) })
		}
	}
}

func measureLeader(t *testing.T, link string, workers int) {
	const warmup, measured = 6, 16 // steps
	s := planSite(t, 1, workers, false)
	s.running["c1"] = s.start("c1", "--init", "--link", link)
	t.Cleanup(s.tell)
	ctx, stop := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	defer serving.Wait()
	defer stop()
	cache := t.TempDir()
	for _, name := range s.names[1:] {
		id, err := certs.Load(filepath.Join(s.folder, name))
		if err != nil {
			t.Fatal(err)
		}
		o := cluster.WorkerOptions{Identity: id, Join: []string{s.address}, Threads: 1, Cache: cache, Admin: "off", Log: slog.New(slog.DiscardHandler)}
		if link == cluster.LinkDirect {
			o.RingListen = freeport.Address(t)
		}
		serving.Go(func() {
			if err := cluster.ServeWorker(ctx, o); err != nil {
				t.Error(err)
			}
		})
	}
	s.ready(1, workers)
	// during returns the leader's processor time and the wall time of something.
	during := func(f func()) (cpu, wall time.Duration) {
		before, begin := cpuTime(t, s.running["c1"]), time.Now()
		f()
		return cpuTime(t, s.running["c1"]) - before, time.Since(begin)
	}
	cpu, wall := during(func() { time.Sleep(3 * time.Second) })
	idle := cpu.Seconds() / wall.Seconds()

	config := longTiny(t, strconv.Itoa(workers))
	if err := os.WriteFile(config, []byte(strings.Replace(string(read(t, config)), "count: 2,", fmt.Sprintf("count: %d,", workers), 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	j := s.submit(config)
	s.released(j, warmup)
	first := s.count(j)
	cpu, wall = during(func() { s.released(j, first+measured) })
	steps := float64(s.count(j) - first)
	t.Logf("%.1f ms a step, %.1f ms without heartbeats; idle %.0f ms a second; a step took %.0f ms",
		1e3*cpu.Seconds()/steps, 1e3*(cpu.Seconds()-idle*wall.Seconds())/steps, 1e3*idle, 1e3*wall.Seconds()/steps)
}
