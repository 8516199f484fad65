package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/system/buildinfo"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// ownLoopback is an address of loopback for this process alone: the same tests may run beside it.
func ownLoopback(port int) string {
	pid := os.Getpid()
	return fmt.Sprintf("127.%d.%d.%d:%d", 1+pid>>16, pid>>8&255, pid&255, port)
}

// waitSlowly is wait for a moment that takes a process to look at.
func (s *site) waitSlowly(what string, moment func() bool) {
	s.t.Helper()
	s.wait(what, func() bool {
		time.Sleep(500 * time.Millisecond)
		return moment()
	})
}

// TestMachinesJoinByInvitation is what tokens do and do not, at a running first machine.
func TestMachinesJoinByInvitation(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	root, first := t.TempDir(), ownLoopback(7500)
	dir := func(name string) string { return filepath.Join(root, name) }
	s := &site{t: t, whole: t, names: []string{"m1", "m2", "m3"}, running: map[string]*process{}}
	t.Cleanup(s.tell)
	begin := func() *process {
		return start(t, "cluster", "start", first, "--dir", dir("m1"), "--name", "m1", "--no-worker", "--link", "direct")
	}
	s.running["m1"] = begin()
	s.wait("the first machine", func() bool { return strings.Contains(s.running["m1"].stdout.String(), "offline") })
	if text := s.running["m1"].stdout.String(); strings.Contains(text, "DPLODA_TOKEN") || !strings.Contains(text, "cluster invite") {
		t.Errorf("what may be a log says:\n%s", text)
	}
	invite := func(args ...string) []string {
		t.Helper()
		code, out, problem := run(t, append([]string{"cluster", "invite", "--dir", dir("m1")}, args...)...)
		if code != 0 {
			t.Fatal(problem)
		}
		return regexp.MustCompile(`DPLODA_TOKEN=\S+ dploda cluster join `+first+` --link direct`).FindAllString(out, -1)
	}
	join := func(line, name string, port int) *process {
		return startProgram(t, "env", append(strings.Fields(line), "--dir", dir(name), "--name", name, "--address", ownLoopback(port), "--threads", "1")...)
	}
	refused := func(line, why string) {
		t.Helper()
		p := join(line, "stranger", 7590)
		if code := p.wait(); code == 0 || !strings.Contains(p.stderr.String(), why) || exists(dir("stranger"), "node") {
			t.Errorf("exit code %d, want a refusal with %q:\n%s", code, why, p.stderr.String())
		}
	}
	brief := invite("--valid", "1s")
	lines := invite("--coordinators", "1", "--workers", "2")
	s.running["m2"], s.running["m3"] = join(lines[0], "m2", 7510), join(lines[1], "m3", 7520)
	status := func() string {
		_, out, _ := run(t, "status", "--cluster", first, "--identity", filepath.Join(dir("m1"), "operator"))
		return out
	}
	all := func() bool {
		return len(regexp.MustCompile(`(?m)^(m2-worker|m3) +ready|^m[12]-\S+ +m[12] .* (leader|follower)`).FindAllString(status(), -1)) == 4
	}
	s.waitSlowly("two coordinators and two workers", all)

	refused(lines[0], "used up")
	refused(strings.Replace(lines[1], "dploda-worker-", "dploda-coordinator-", 1), "is for a worker, not for a coordinator")
	refused(strings.Replace(lines[1], first, ownLoopback(7510), 1), "does not hold the authority's key")
	refused(strings.Replace(lines[1], " dploda cluster", "x dploda cluster", 1), "copy the line whole")
	time.Sleep(time.Second) // at least
	refused(brief[0], "expired")

	// To the token of another cluster this one is a machine in the middle.
	if err := certs.Init(dir("other"), nil); err != nil {
		t.Fatal(err)
	}
	other, err := certs.Invite(dir("other"), certs.Worker, 1, time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	refused("DPLODA_TOKEN="+other.Reveal()+" dploda cluster join "+first, "not of the authority that the token names")
	if p := join("DPLODA_TOKEN="+other.Reveal()+" dploda cluster join "+first, "m3", 7530); p.wait() == 0 || !strings.Contains(p.stderr.String(), "is of another one") {
		t.Errorf("a machine takes another cluster's token: %s", p.stderr.String())
	}

	authority := filepath.Join(dir("m1"), "authority")
	if err := os.Rename(authority, dir("offline")); err != nil {
		t.Fatal(err)
	}
	refused(lines[1], "does not hold the authority's key")
	if err := os.Rename(dir("offline"), authority); err != nil {
		t.Fatal(err)
	}
	invite("--withdraw")
	refused(lines[1], "withdrawn")

	s.kill("m3")
	s.waitSlowly("the status names the lost worker", func() bool {
		return regexp.MustCompile(`(?m)^m3 +lost +` + regexp.QuoteMeta(buildinfo.Version) + ` +since `).MatchString(status())
	})

	// Machines start again without a token, and without the authority.
	if err := os.Rename(authority, dir("offline")); err != nil {
		t.Fatal(err)
	}
	s.kill("m1", "m2")
	bare := "dploda cluster join " + first + " --link direct"
	s.running["m1"], s.running["m2"], s.running["m3"] = begin(), join(bare, "m2", 7510), join(bare, "m3", 7520)
	s.waitSlowly("all are back", all)

	// A first machine that has lost its ledger begins no second one.
	s.kill("m1", "m2", "m3")
	if err := os.RemoveAll(filepath.Join(dir("m1"), "state")); err != nil {
		t.Fatal(err)
	}
	s.running["m1"] = begin()
	s.wait("its word", func() bool { return strings.Contains(s.running["m1"].stderr.String(), "has not joined yet") })
	if text := status(); !strings.Contains(text, "NOBODY LEADS") {
		t.Errorf("without its ledger:\n%s", text)
	}
}

// TestTrial follows what the manual's trial prints.
func TestTrial(t *testing.T) {
	testtier.Need(t, "starts a cluster of its own")
	t.Parallel()
	out := t.TempDir()
	args := append(strings.Fields(manualsCluster(t)[0][0])[1:], "testdata/tiny.yaml", "--workers", "2", "--out", out, "--address", ownLoopback(7410))
	p := start(t, args...)
	says := func(text string) {
		t.Helper()
		if !p.until(func() bool { return strings.Contains(p.stdout.String(), text) }) {
			t.Fatalf("no %q:\n%s%s", text, p.stdout.String(), p.stderr.String())
		}
	}
	pids := func(pattern string) (list []int) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(p.stdout.String(), -1) {
			pid, _ := strconv.Atoi(m[1])
			list = append(list, pid)
		}
		return list
	}
	says("worker w2")
	jar, _ := cookiejar.New(nil) // never fails
	browser := &http.Client{Jar: jar, Timeout: time.Minute}
	defer browser.CloseIdleConnections()
	get := func(address string) string {
		resp, err := browser.Get(address)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body) // what is missing is found below
		return string(body)
	}
	address := regexp.MustCompile(`(http://[^/]+)\S+`).FindStringSubmatch(p.stdout.String())
	place := regexp.MustCompile(`href="([^"]+)"`).FindStringSubmatch(get(address[0]))
	if page := get(address[1] + place[1]); !strings.Contains(page, "<b>c3</b>") || strings.Count(page, "· "+buildinfo.Version) != 5 {
		t.Errorf("the page lacks nodes or their versions:\n%s", page)
	}
	if second := start(t, args...); second.wait() != 1 || !strings.Contains(second.stderr.String(), "address already in use") {
		t.Errorf("a second trial at the same address says: %s", second.stderr.String())
	}
	if err := syscall.Kill(pids(`kill -9 (\d+) .*which leads`)[0], syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	says("is back")
	says("takes further jobs")
	if !exists(out, "share", "adapter.safetensors") {
		t.Error("the job's results are missing")
	}
	nodes := pids(`(?:kill -9|as process) (\d+)`)
	if code := p.strike(syscall.SIGINT); code != 0 || len(nodes) != 6 {
		t.Errorf("exit code %d, with processes %v: %s", code, nodes, p.stderr.String())
	}
	for _, pid := range nodes {
		if exists("/proc", strconv.Itoa(pid)) {
			t.Errorf("process %d is left", pid)
		}
	}
	p = start(t, args...)
	says("has ended before")
	p.strike(syscall.SIGINT)
}
