package main

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/worker"
)

const pacedConfig = `name: paced
data: {kind: drawn-parts, public: true, side: 64, train_images: 64, test_images: 8, nominal_size: 64}
base: builtin:general
image: [1, 64, 64]
finetune: {batch: 8, steps: 1}
sample: {images: 8, steps: 1}
evaluate: {classifiers: []}
`

// pacedSampler draws noise at a set rate.
type pacedSampler struct {
	worker.Task
	rate        float64       // images a second
	first, last *atomic.Int64 // when any began and ended, in Unix milliseconds
}

func (pacedSampler) SetParameters([]byte) error { return nil }

func (p pacedSampler) Do(ctx context.Context, spans []byte) ([]byte, error) {
	p.first.CompareAndSwap(0, time.Now().UnixMilli())
	var images uint64
	for s := range slices.Chunk(spans, 16) {
		images += binary.LittleEndian.Uint64(s[8:]) - binary.LittleEndian.Uint64(s)
	}
	err := clock.Sleep(ctx, time.Duration(float64(images)/p.rate*float64(time.Second)))
	pixels := make([]byte, images*64*64)
	rand.Read(pixels)
	p.last.Store(time.Now().UnixMilli())
	return pixels, err
}

// TestSampleJobScale measures how close 32 workers come to the sum of their rates, and the leader's
// peak memory. The three coordinators are processes, and the workers goroutines with real connections.
func TestSampleJobScale(t *testing.T) {
	if os.Getenv("DPLODA_FIGURES") == "" {
		t.Skip("a measurement: runs with DPLODA_FIGURES=1")
	}
	config, model := filepath.Join(t.TempDir(), "run.yaml"), t.TempDir()
	if err := os.WriteFile(config, []byte(pacedConfig), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := run(t, "run", config, "--out", model, "--test-seed", "1"); code != 0 {
		t.Fatal(stderr)
	}
	for _, images := range []int{10_000, 100_000} {
		t.Run(strconv.Itoa(images), func(t *testing.T) { measureSampleJob(t, model, images) })
	}
}

func measureSampleJob(t *testing.T, model string, images int) {
	s := planSite(t, 3, 32, false)
	workers := s.names[3:]
	s.names = s.names[:3]
	s.begin()
	s.ready(3, 0)
	ctx, stop := context.WithCancel(t.Context())
	var serving sync.WaitGroup
	defer serving.Wait()
	defer stop()
	status, _ := s.ask()
	var first, last atomic.Int64
	sum := 0.0
	for i, name := range workers {
		id, err := certs.Load(filepath.Join(s.folder, name))
		if err != nil {
			t.Fatal(err)
		}
		task := pacedSampler{rate: []float64{3, 6, 12, 24}[i%4], first: &first, last: &last}
		sum += task.rate
		serving.Go(func() {
			for clock.Sleep(ctx, 100*time.Millisecond) == nil {
				_ = worker.Run(ctx, worker.Options{ // each job ends a session
					Connection: worker.Dial(bus.Credentials{URLs: status.Bus, Run: id.Cluster, Identity: id}), Kind: choice.Current().Kind(),
					NewTasks: func([]byte) (map[string]worker.Task, error) { return map[string]worker.Task{"sample": task}, nil },
				})
			}
		})
	}
	s.ready(3, len(workers))
	began := time.Now()
	command := s.startCommand("sample", "--run", model, "--n", strconv.Itoa(images), "--out", t.TempDir())
	if <-command.ended; command.wait() != 0 {
		t.Fatal(command.stderr.String())
	}
	drawing := float64(last.Load()-first.Load()) / 1000
	t.Logf("drawing took %.0f s, at %.1f %% of %.0f images/s; the command %.0f s", drawing, 100*float64(images)/drawing/sum, sum, time.Since(began).Seconds())
	now, _ := s.ask()
	for _, name := range s.names {
		peak := regexp.MustCompile(`VmHWM:\s*(.*)`).FindSubmatch(read(t, fmt.Sprintf("/proc/%d/status", s.running[name].cmd.Process.Pid)))[1]
		t.Logf("%s: at most %s resident, %.0f s of processor time", name, peak, cpuTime(t, s.running[name]).Seconds())
	}
	t.Logf("%s led, with %d elections meanwhile", now.Leader, now.Term-status.Term)
}
