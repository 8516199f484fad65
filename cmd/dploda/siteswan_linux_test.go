package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dploda/dploda/dp/ledger"
	sitetrial "github.com/dploda/dploda/internal/command/chaos/trial"
	"github.com/dploda/dploda/internal/run/statedir"
)

// farSites are a trial's sites across a wan.
type farSites struct {
	*sitetrial.Trial
	*wan
	relay *process
	said  transcript
	ended context.Context // with the outcome as its cause
}

// newFarSites puts the sites into namespaces of their own; without a round trip, into the relay's.
func newFarSites(t *testing.T, sites []sitetrial.Site, roundTrip time.Duration, behindProxy string) *farSites {
	var names []string
	for i, s := range sites {
		if sites[i].Relay = "ws://" + wanRelay; s.Name == behindProxy {
			sites[i].Relay = "ws://" + wanRelayName
		}
		if roundTrip > 0 {
			names = append(names, s.Name)
		}
	}
	f := &farSites{wan: newWAN(t, roundTrip, names, behindProxy)}
	f.Trial = &sitetrial.Trial{Program: f.program(behindProxy), Folder: t.TempDir(), Sites: sites, Attr: endWithParent(), Say: func(line string) { fmt.Fprintln(&f.said, line) }}
	f.startRelay()
	return f
}

func (f *farSites) startRelay() {
	f.relay = startProgram(f.t, f.Program, "relay", "--listen", wanRelay)
}

// longerDrop is DPLODA_NETNS_DROP, such as 10m: for so long at least, the lines stay down.
func longerDrop() time.Duration {
	d, _ := time.ParseDuration(os.Getenv("DPLODA_NETNS_DROP"))
	return d
}

// begin has the sites agree and run, beside the test.
func (f *farSites) begin() {
	var end context.CancelCauseFunc
	f.ended, end = context.WithCancelCause(context.Background())
	ctx, cancel := context.WithTimeout(f.t.Context(), 15*time.Minute+longerDrop()) // a hang
	var running sync.WaitGroup
	running.Go(func() {
		err := f.Agree(ctx)
		if err == nil {
			err = f.Run(ctx)
		}
		if err == nil {
			_, err = f.Check(ctx)
		}
		end(err)
	})
	f.t.Cleanup(func() { cancel(); running.Wait() })
}

func (f *farSites) log(site int) string {
	text, _ := os.ReadFile(f.Path(f.Sites[site], sitetrial.Out, "run.log"))
	return string(text)
}

// await waits until a site's log matches a pattern.
func (f *farSites) await(site int, pattern string) {
	f.t.Helper()
	for want := regexp.MustCompile(pattern); !want.MatchString(f.log(site)); time.Sleep(20 * time.Millisecond) {
		if f.ended.Err() != nil && !want.MatchString(f.log(site)) {
			f.t.Fatalf("%v, and site %s has not logged %s\n%s\n%s", context.Cause(f.ended), f.Sites[site].Name, pattern, f.log(site), f.said.String())
		}
	}
}

// TestSitesAcrossNetworks: sites that can only dial out, one through a proxy, lose two of their lines
// and then their relay. All say whom they wait for, and end with one model at no further charge.
func TestSitesAcrossNetworks(t *testing.T) {
	needNamespaces(t)
	const north, south, east = 0, 1, 2
	sites := sitetrial.DrawnSites(3, 500)
	sites[north].Flags = []string{"--set", "sample.images=40", "--set", "evaluate.epochs=1"}
	f := newFarSites(t, sites, 50*time.Millisecond, "east")
	if err := f.Draw(); err != nil {
		t.Fatal(err)
	}
	f.begin()

	f.await(north, `stage=mixture`)
	time.Sleep(time.Second) // into the guide's steps
	dropped := time.Now()
	f.lines["south"].down.Store(true)
	f.lines["east"].down.Store(true)
	f.await(north, `waiting for sites? (east|south)`)
	f.await(south, `waiting for the relay: ws://`+wanRelay+`: i/o timeout`) // it has given its connection up
	f.await(east, `waiting for the relay: ws://`+wanRelayName+`: the proxy `+wanProxy+`: i/o timeout`)
	time.Sleep(longerDrop() - time.Since(dropped))
	f.lines["south"].down.Store(false)
	f.lines["east"].down.Store(false)
	t.Logf("the lines were down for %v", time.Since(dropped).Round(time.Second))

	f.await(north, `stage=guide`)
	time.Sleep(time.Second)
	f.relay.strike(syscall.SIGKILL)
	f.await(north, `waiting for the relay: .*connection refused`)
	f.await(east, `the proxy .* status 502`)
	f.startRelay()

	if <-f.ended.Done(); context.Cause(f.ended) != context.Canceled {
		t.Fatalf("%v\n%s", context.Cause(f.ended), f.said.String())
	}
	for i, s := range f.Sites {
		t.Logf("%s:\n%s", s.Name, strings.Join(regexp.MustCompile(`.*(waiting for (the relay|site)|stage=(mixture|guide|finetune)).*`).FindAllString(f.log(i), -1), "\n"))
		if strings.Contains(f.log(i)+f.said.String()+f.relay.stderr.String(), wanPassword) {
			t.Errorf("the password is in what site %s or the relay has written", s.Name)
		}
		events, err := statedir.ReadLedger(f.Path(s, sitetrial.State))
		if err != nil {
			t.Fatal(err)
		}
		view, err := ledger.Verify(events)
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range view.Runs[0].Phases {
			if m := p.Mechanism; p.Charges != m.Steps || p.Commits != m.Steps {
				t.Errorf("site %s, phase %s: %d charges and %d commits of %d steps", s.Name, m.Phase, p.Charges, p.Commits, m.Steps)
			}
		}
	}
}

// TestFiguresOfSitesAtADistance times the private phases of the default run, on the class folders in
// DPLODA_NETNS_IMAGES dealt out to three sites. -count repeats it, so that the networks take turns.
func TestFiguresOfSitesAtADistance(t *testing.T) {
	needNamespaces(t)
	folder := os.Getenv("DPLODA_NETNS_IMAGES")
	if folder == "" {
		t.Skip("measures for minutes: runs with DPLODA_NETNS_IMAGES=FOLDER")
	}
	files, _ := fs.Glob(os.DirFS(folder), "*/*")
	for _, roundTrip := range []time.Duration{0, 50 * time.Millisecond, 100 * time.Millisecond} {
		t.Run(roundTrip.String(), func(t *testing.T) {
			f := newFarSites(t, sitetrial.DrawnSites(3, len(files)/3), roundTrip, "")
			for i, name := range files {
				f.Sites[i%3].Flags = nil
				to := f.Path(f.Sites[i%3], sitetrial.Images, name)
				_ = os.MkdirAll(filepath.Dir(to), 0o700) // the write fails without it
				if err := os.WriteFile(to, read(t, folder, name), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			f.begin()
			var seconds []float64
			for i := range f.Sites {
				f.await(i, `stage=finetune`)
				sum := 0.0
				for _, m := range regexp.MustCompile(`stage=(mixture|guide|finetune) seconds=(\S+)`).FindAllStringSubmatch(f.log(i), -1) {
					s, _ := strconv.ParseFloat(m[2], 64)
					if sum += s; i == 0 {
						t.Log(m[0])
					}
				}
				seconds = append(seconds, sum)
			}
			// The others' times hold their wait for the last one to start.
			t.Logf("the private phases took %.1f s at the site that started last; load %s", slices.Min(seconds), read(t, "/proc/loadavg")[:5])
		})
	}
}
