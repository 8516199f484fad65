package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/cluster/api"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/network/faultproxy"
	"github.com/dploda/dploda/internal/network/freeport"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/replica/peer"
	"github.com/dploda/dploda/model/pretrained"
)

// sitePatience is for a machine with much else to do: nothing is timed here.
const sitePatience = 3 * time.Minute

// site is a cluster of the program's processes on loopback: c1, c2, … and
// w1, w2, … .
type site struct {
	t       *testing.T // of what is happening now
	whole   *testing.T // which the processes live as long as
	folder  string
	names   []string
	args    map[string][]string
	running map[string]*process
	client  *api.Client
	patient *api.Client // waits while nobody leads, as an operator's commands do
	address string      // of all coordinators, for --cluster
	buses   []string    // where the coordinators' buses listen
	// Of each coordinator's port, bus and routes, if the site has proxies.
	proxies map[string][3]*faultproxy.Proxy
	deaths  int // what may have cost a charge; on a busy machine leaders change by chance, too
	// launch starts a process that start cannot; nil for start.
	launch func(name string, more ...string) *process
	// programs are what processes run instead of this version, by their names.
	programs map[string]string
}

// newSite starts a cluster. With proxies everything that comes to a coordinator
// comes through one.
func newSite(t *testing.T, coordinators, workers int, proxied bool) *site {
	t.Helper()
	s := planSite(t, coordinators, workers, proxied)
	s.begin()
	return s
}

// planSite is newSite without a process.
func planSite(t *testing.T, coordinators, workers int, proxied bool) *site {
	t.Helper()
	s := &site{t: t, whole: t, folder: filepath.Join(t.TempDir(), "site"), args: map[string][]string{}, running: map[string]*process{}, proxies: map[string][3]*faultproxy.Proxy{}, programs: map[string]string{}}
	nodes := []certs.Node{{Name: "op", Role: certs.Operator}}
	var join []string
	for i := range coordinators {
		name := fmt.Sprint("c", i+1)
		s.names = append(s.names, name)
		nodes = append(nodes, certs.Node{Name: name, Role: certs.Coordinator})
		args := []string{"coordinator", "--identity", filepath.Join(s.folder, name), "--state", s.state(name), "--admin", "off"}
		var proxies [3]*faultproxy.Proxy
		for k, flag := range []string{"--listen", "--bus", "--routes"} {
			port, host := freePort(t), "127.0.0.1"
			if proxied {
				// Others come to the same port of another address of this machine.
				host = "127.0.0.2"
				p, err := faultproxy.ListenOn("127.0.0.1:"+port, "127.0.0.2:"+port, func(net.Conn) string { return "" })
				if err != nil {
					t.Skipf("needs two addresses of loopback, which Linux has: %v", err)
				}
				t.Cleanup(func() { p.Close() })
				proxies[k] = p
			}
			args = append(args, flag, net.JoinHostPort(host, port))
			if k == 1 {
				s.buses = append(s.buses, net.JoinHostPort(host, port))
			}
			if k == 0 {
				join = append(join, "127.0.0.1:"+port)
			}
		}
		if proxied {
			s.proxies[name] = proxies
			args = append(args, "--advertise", "127.0.0.1")
		}
		s.args[name] = args
	}
	for i := range workers {
		name := fmt.Sprint("w", i+1)
		s.names = append(s.names, name)
		nodes = append(nodes, certs.Node{Name: name, Role: certs.Worker})
		s.args[name] = []string{"worker", "--identity", filepath.Join(s.folder, name), "--threads", "1", "--admin", "off"}
	}
	if err := certs.Init(s.folder, nodes); err != nil {
		t.Fatal(err)
	}
	for name, args := range s.args {
		s.args[name] = append(args, "--join", strings.Join(join, ","))
	}
	s.operate(join)
	return s
}

// begin starts all processes of a site of which none ran before.
func (s *site) begin() {
	s.t.Helper()
	s.running["c1"] = s.start("c1", "--init")
	s.up(s.names...)
	s.t.Cleanup(s.tell)
}

// start starts one process.
func (s *site) start(name string, more ...string) *process {
	s.t.Helper()
	return startProgram(s.whole, cmp.Or(s.programs[name], "dploda"), append(slices.Clone(s.args[name]), more...)...)
}

// operate makes the clients, of the coordinators at these addresses.
func (s *site) operate(join []string) {
	s.t.Helper()
	s.address = strings.Join(join, ",")
	id, err := certs.Load(filepath.Join(s.folder, "op"))
	if err != nil {
		s.t.Fatal(err)
	}
	http := peer.NewClient(id, "")
	s.t.Cleanup(http.CloseIdleConnections)
	if s.client, err = api.NewClient(api.ClientOptions{Addresses: join, HTTP: http}); err != nil {
		s.t.Fatal(err)
	}
	if s.patient, err = api.NewClient(api.ClientOptions{Addresses: join, HTTP: http, Patience: sitePatience}); err != nil {
		s.t.Fatal(err)
	}
}

// freePort is for a process that is started in a moment.
func freePort(t *testing.T) string {
	t.Helper()
	port, err := freeport.Take()
	if err != nil {
		t.Fatal(err)
	}
	return port
}

func (s *site) state(name string) string { return filepath.Join(s.folder, "state-"+name) }

// tell shows what the processes said, if the test failed.
func (s *site) tell() {
	for _, name := range s.names {
		if p := s.running[name]; s.t.Failed() && p != nil {
			p.strike(syscall.SIGKILL)
			s.t.Logf("%s said:\n%s", name, lastLines(p.stderr.String(), 40))
		}
	}
}

func lastLines(text string, n int) string {
	lines := strings.Split(text, "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// up starts those that do not run.
func (s *site) up(names ...string) {
	s.t.Helper()
	for _, name := range names {
		switch {
		case s.running[name] != nil:
		case s.launch != nil:
			s.running[name] = s.launch(name)
		default:
			s.running[name] = s.start(name)
		}
	}
}

// kill ends a process without a word.
func (s *site) kill(names ...string) {
	s.t.Helper()
	for _, name := range names {
		s.running[name].cmd.Process.Kill()
	}
	for _, name := range names {
		s.running[name].wait()
		delete(s.running, name)
		s.deaths++
	}
}

// signal is for those that live on.
func (s *site) signal(name string, signal syscall.Signal) {
	s.t.Helper()
	if err := s.running[name].cmd.Process.Signal(signal); err != nil {
		s.t.Fatal(err)
	}
	s.deaths++
}

// wait looks until the moment has come.
func (s *site) wait(what string, moment func() bool) {
	s.t.Helper()
	for end := time.Now().Add(sitePatience); !moment(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("%s: not in %v", what, sitePatience)
		}
		for name, p := range s.running {
			select {
			case <-p.ended:
				s.t.Fatalf("%s: %s ended by itself", what, name)
			default:
			}
		}
	}
}

func (s *site) ask() (st api.Status, ok bool) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()
	st, err := s.client.Status(ctx)
	return st, err == nil
}

// leader waits for one that is alive, and returns it and a follower.
func (s *site) leader() (leads, follows string) {
	s.t.Helper()
	s.wait("a leader", func() bool {
		st, ok := s.ask()
		if !ok || st.Leader == "" || s.running[st.Leader] == nil || st.Replica != st.Leader {
			return false
		}
		leads = st.Leader
		for _, r := range st.Replicas {
			if r.Name != leads {
				follows = r.Name
			}
		}
		return true
	})
	return leads, follows
}

// ready waits until all that run are counted.
func (s *site) ready(coordinators, workers int) {
	s.t.Helper()
	var seen string
	defer func() {
		if s.t.Failed() {
			s.t.Log("at last the cluster's status was: ", seen)
		}
	}()
	buses := s.buses // the last port that a coordinator opens
	s.wait(fmt.Sprintf("%d coordinators and %d workers", coordinators, workers), func() bool {
		for ; len(buses) > 0; buses = buses[1:] {
			conn, err := net.Dial("tcp", buses[0])
			if err != nil {
				seen = err.Error()
				return false
			}
			conn.Close()
		}
		st, ok := s.ask()
		seen = fmt.Sprintf("%+v", st)
		heard, ready := 0, 0
		for _, r := range st.Replicas {
			if r.Role == api.Leads || r.Role == api.Follows {
				heard++
			}
		}
		for _, w := range st.Workers {
			if w.State == api.WorkerReady {
				ready++
			}
		}
		return ok && heard == coordinators && ready == workers
	})
}

// submit gives the cluster a run whose config is that of the test, in test mode.
func (s *site) submit(path string) api.Job {
	s.t.Helper()
	seed := uint64(1)
	return s.submitWith(path, &seed)
}

// submitWith is submit in test mode by this seed; nil: in earnest.
func (s *site) submitWith(path string, seed *uint64) api.Job {
	s.t.Helper()
	spec, err := config.LoadRun(path)
	if err != nil {
		s.t.Fatal(err)
	}
	base, err := pretrained.Open(spec.Base, path)
	if err != nil {
		s.t.Fatal(err)
	}
	if base != nil {
		if err := s.patient.Upload(s.t.Context(), base, nil); err != nil {
			s.t.Fatal(err)
		}
		spec.Base = base.Hash().Name()
	}
	q := api.SubmitRequest{Kind: jobs.Run, Config: string(spec.Resolved()), TestSeed: seed}
	q.Job[0], q.Job[1], q.Job[2] = byte(time.Now().UnixNano()), byte(time.Now().UnixNano()>>8), byte(time.Now().UnixNano()>>16)
	j, err := s.patient.Submit(s.t.Context(), q)
	if err != nil {
		s.t.Fatal(err)
	}
	return j
}

// released waits for so many released steps.
func (s *site) released(j api.Job, steps int) {
	s.t.Helper()
	s.wait(fmt.Sprintf("%d released steps", steps), func() bool { return s.count(j) >= steps })
}

// count is how many released steps the coordinators that run know of.
func (s *site) count(j api.Job) (most int) {
	for name := range s.running {
		b, _ := os.ReadFile(filepath.Join(s.state(name), "jobs", j.Job.String(), "run", "metrics.jsonl"))
		most = max(most, bytes.Count(b, []byte("\n")))
	}
	return most
}

func (s *site) waitForCompletion(j api.Job) {
	s.t.Helper()
	s.wait("the end of the job", func() bool {
		ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
		defer cancel()
		now, err := s.client.Job(ctx, j.Job.String())
		if err == nil && now.State.Ended() && now.State != jobs.Completed {
			s.t.Fatalf("the job is %s: %s", now.State, now.Text)
		}
		return err == nil && now.State == jobs.Completed
	})
}

// complete waits for the job's end, fetches the model as a person does, and finds it on a
// majority of the coordinators: in the archives of the job's stages, which are on their
// disks before the job is complete. One that could not carry the job out at its end,
// for want of room, has not unpacked them.
func (s *site) complete(j api.Job) (made model) {
	s.t.Helper()
	s.waitForCompletion(j)
	read := func(share string) (m model, ok bool) {
		adapter, err1 := os.ReadFile(filepath.Join(share, "adapter.safetensors"))
		mixture, err2 := os.ReadFile(filepath.Join(share, "mixture.safetensors"))
		curve, err3 := os.ReadFile(filepath.Join(share, "curve.png"))
		events, err4 := os.ReadFile(filepath.Join(share, rundir.EventsFile))
		return model{string(adapter), string(mixture), string(curve) + string(events)}, err1 == nil && err2 == nil && err3 == nil && err4 == nil
	}
	out := s.t.TempDir()
	s.wait("its files", func() bool {
		_, err := s.client.Download(s.t.Context(), j.Job.String(), out)
		return err == nil
	})
	made, ok := read(filepath.Join(out, "share"))
	if !ok {
		s.t.Fatal("no model with its training curve is among the job's files")
	}
	files, err := s.client.Files(s.t.Context(), j.Job.String())
	if err != nil {
		s.t.Fatal(err)
	}
	holders := 0
	for name := range s.running {
		folder := filepath.Join(s.state(name), "jobs", j.Job.String())
		if here, ok := read(filepath.Join(folder, "run", "share")); ok && made != here {
			s.t.Errorf("%s holds another model than was fetched", name)
		}
		if archives, _ := filepath.Glob(filepath.Join(folder, "stages", "*")); len(archives) >= len(files)/2 { // a file has two names
			holders++
		}
	}
	if holders <= len(s.buses)/2 {
		s.t.Errorf("%d of %d coordinators hold what the job has left", holders, len(s.buses))
	}
	return made
}

// end stops the cluster in order and holds the replicas' ledgers against each
// other and against what may be: all have one chain; every run is complete; each
// of its steps has one Commit, of a Charge of its own; no more charges are lost
// than things happened.
func (s *site) end() {
	s.t.Helper()
	leaders := 0 // at most: one a term
	s.wait("a term", func() bool {
		st, ok := s.ask()
		leaders = int(st.Term)
		return ok
	})
	for _, first := range []string{"w", "c"} {
		for _, name := range s.names {
			if strings.HasPrefix(name, first) {
				if code := s.running[name].strike(syscall.SIGTERM); code != 0 {
					s.t.Errorf("%s ends with exit code %d:\n%s", name, code, lastLines(s.running[name].stderr.String(), 10))
				}
				delete(s.running, name)
			}
		}
	}
	var longest [][]byte
	for _, name := range s.names {
		if strings.HasPrefix(name, "w") {
			continue
		}
		events, err := coordinator.ReadLedger(s.state(name))
		if err != nil {
			s.t.Fatalf("%s: %v", name, err)
		}
		view, err := ledger.Verify(events)
		if err != nil {
			s.t.Fatalf("%s: %v", name, err)
		}
		lost := 0
		for _, r := range view.Runs {
			for _, p := range r.Phases {
				lost += p.Charges - p.Commits
				if p.Charges < p.Commits || p.Commits != p.Mechanism.Steps {
					s.t.Errorf("%s: %d charges, %d commits of %d steps", name, p.Charges, p.Commits, p.Mechanism.Steps)
				}
			}
		}
		if lost > max(s.deaths, leaders-1) {
			s.t.Errorf("%s: %d charges were lost, %d things happened, and there were %d terms", name, lost, s.deaths, leaders)
		}
		common := min(len(events), len(longest))
		for i := range common {
			if !bytes.Equal(events[i], longest[i]) {
				s.t.Fatalf("%s: entry %d is another one than that of another replica", name, i)
			}
		}
		if longest != nil && len(events) != len(longest) {
			s.t.Errorf("%s has %d entries, another replica %d", name, len(events), len(longest))
		}
		if len(events) > len(longest) {
			longest = events
		}
	}
}
