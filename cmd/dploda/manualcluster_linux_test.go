package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dploda/dploda/internal/cluster/api"
)

// manualsCluster returns the lines of the manual's section, block by block, without comments.
func manualsCluster(t *testing.T) (blocks [][]string) {
	t.Helper()
	_, text, _ := strings.Cut(string(read(t, "..", "..", "docs", "cluster.md")), "\n## Starting\n")
	text, _, _ = strings.Cut(text, "\n## ")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, strings.Split(regexp.MustCompile(` +#.*`).ReplaceAllString(block[1], ""), "\n"))
	}
	if len(blocks) != 3 || len(blocks[0]) != 1 || len(blocks[1]) != 3 || len(blocks[2]) < 7 {
		t.Fatalf("want one line for a trial, three for a cluster, and seven or more for a job: %q", blocks)
	}
	return blocks
}

// pseudoTerminal returns the path for a program, what was written there, and where to type.
func pseudoTerminal(t *testing.T) (path string, shown *transcript, keyboard *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("needs a pseudo-terminal: %v", err)
	}
	t.Cleanup(func() { master.Close() })
	n, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	path, shown = fmt.Sprint("/dev/pts/", n), &transcript{}
	held, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOCTTY, 0) // else reading ends before the program opens it
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { held.Close() })
	go func() { _, _ = io.Copy(shown, master) }()
	return path, shown, master
}

// machines are network namespaces 10.0.0.1, 10.0.0.2 and so on, each with a home folder. They reach
// only each other, and each sees a folder of its own at the path work.
type machines struct {
	t     *testing.T
	net   *islands
	homes map[string]string
	work  string
}

func newMachines(t *testing.T, names ...string) *machines {
	t.Helper()
	m := &machines{t, &islands{t: t, prefix: fmt.Sprintf("dploda%d-readme-", os.Getpid())}, map[string]string{}, t.TempDir()}
	m.net.build(names, func(i int) string { return fmt.Sprint("10.0.0.", i) })
	for _, name := range names {
		m.homes[name] = t.TempDir()
	}
	return m
}

// shell types lines into a machine's shell, which the last one replaces.
func (m *machines) shell(name string, lines ...string) *process {
	m.t.Helper()
	last := len(lines) - 1
	script := strings.Join(append(lines[:last:last], "exec env "+lines[last]), "\n")
	script = fmt.Sprintf("mount --bind ~ %q && cd / || exit\n%s", m.work, script) // ip gives it a mount namespace
	return startProgram(m.t, "ip", "netns", "exec", m.net.space(name), "env", "-u", "XDG_STATE_HOME", "HOME="+m.homes[name], "bash", "-c", script)
}

// expect waits for the program, which must end with this code and have printed these texts.
func (p *process) expect(code int, texts ...string) string {
	p.t.Helper()
	got, said := p.wait(), p.stderr.String()+p.stdout.String()
	p.t.Logf("%s\n%s", p.cmd.Args[len(p.cmd.Args)-1], said)
	if got != code || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(said, text) }) {
		p.t.Fatalf("exit code %d, want %d and %q", got, code, texts)
	}
	return said
}

// TestManualsCluster types the manual's lines into machines that have nothing but the program. The
// tokens are filled in, the job is smaller, and the test copies the images. The operator first
// forgets a step, and the first machine dies during the job.
func TestManualsCluster(t *testing.T) {
	needNamespaces(t)
	blocks := manualsCluster(t)
	m := newMachines(t, "m1", "m2", "m3", "m4", "m5")
	terminal, shown, _ := pseudoTerminal(t)
	s := &site{t: t, whole: t, names: []string{"m1", "m2", "m3", "m4", "m5"}, running: map[string]*process{}}
	t.Cleanup(s.tell)
	s.running["m1"] = m.shell("m1", blocks[1][0]+" >"+terminal)
	s.wait("the lines for the others", func() bool { return strings.Contains(shown.String(), "offline") })
	typed := map[string]string{}
	for name, line := range map[string]string{"m2": blocks[1][1], "m3": blocks[1][1], "m4": blocks[1][2]} {
		typed[name] = regexp.MustCompile(strings.Replace(regexp.QuoteMeta(line), "…", `[\w-]+`, 1)).FindString(shown.String())
		if typed[name] == "" {
			t.Fatalf("the manual's line %q was not printed:\n%s", line, shown)
		}
		s.running[name] = m.shell(name, typed[name])
	}
	export := blocks[2][0]
	if want := strings.Replace(export, "~", m.homes["m1"], 1); !strings.Contains(shown.String(), want) {
		t.Errorf("%q was not printed:\n%s", want, shown)
	}
	status := func() string {
		p := m.shell("m1", export, "dploda status")
		p.wait()
		return p.stdout.String()
	}
	complete := func() bool {
		text := status()
		return strings.Count(text, " "+api.Follows+" ") == 2 && strings.Count(text, " "+api.WorkerReady+" ") == 4
	}
	s.waitSlowly("three coordinators and four workers", complete)

	operate := func(line string) *process {
		const smaller = "export DPLODA_FINETUNE_STEPS=4 DPLODA_FINETUNE_BATCH=32 DPLODA_MIXTURE_COMPONENTS=1 DPLODA_SAMPLE_IMAGES=32 DPLODA_SAMPLE_STEPS=2 DPLODA_EVALUATE_EPOCHS=1"
		return m.shell("m1", "cd "+m.work, export, smaller, line)
	}
	copyImages := func(names ...string) {
		for _, name := range names {
			writeTintedClasses(t, filepath.Join(m.homes[name], "pictures"), 750)
		}
	}
	line := func(command string) string {
		return blocks[2][slices.IndexFunc(blocks[2], func(l string) bool { return strings.HasPrefix(l, "dploda "+command) })]
	}
	draft, register, submit, exportLedger, verify := line("init"), line("domain"), line("submit"), line("ledger export"), line("ledger verify")
	copyImages("m1", "m2", "m3")
	operate(strings.Replace(draft, "5000", "1500", 1)).expect(0)
	operate(submit).expect(1, "is not registered", "Nothing was queued")
	operate(register).expect(0)
	operate("DPLODA_DATA_NOMINAL_SIZE=50000 "+submit).expect(1, "far fewer images than data.nominal_size")
	copyImages("m4", "m5")
	job := operate(submit)
	job.until(func() bool {
		metrics, _ := filepath.Glob(filepath.Join(m.homes["m2"], ".local/state/dploda-cluster/state/jobs/*/run/metrics.jsonl"))
		return len(metrics) == 1 && strings.Count(string(read(t, metrics[0])), "\n") > 2
	})
	s.kill("m1", "m4")
	m.shell("m5", typed["m4"]).expect(1, "'dploda cluster invite' on another coordinator")
	invited := m.shell("m2", "dploda cluster invite").expect(0)
	s.running["m5"] = m.shell("m5", regexp.MustCompile(`DPLODA_TOKEN=.*`).FindString(invited))
	job.expect(0, "survives the loss of any one machine", "on held-out real images", " workers\n")
	s.waitSlowly("a new worker, without the first machine", func() bool { return strings.Count(status(), " "+api.WorkerReady+" ") == 3 })
	operate(exportLedger).expect(0)
	operate(verify).expect(0, "verified")
	operate("dploda fetch pictures --out again").expect(0, "privacy spent")
	operate("dploda submit run.yaml").expect(1, "spends its ε once more")
	s.kill("m5")
	for name, line := range map[string]string{"m1": blocks[1][0], "m4": typed["m4"]} {
		s.running[name] = m.shell(name, line)
	}
	s.waitSlowly("all are back, by the same lines", complete)
	for name, p := range s.running {
		if strings.Contains(p.stdout.String()+p.stderr.String(), "-1.") {
			t.Errorf("%s has logged a token", name)
		}
	}
}

func needNamespaces(t *testing.T) {
	t.Helper()
	if os.Getenv("DPLODA_NETNS") == "" {
		t.Skip("makes network namespaces, as root: runs with DPLODA_NETNS=1")
	}
	if os.Getuid() != 0 {
		t.Skip("DPLODA_NETNS=1 needs root, to make network namespaces")
	}
	if out, err := exec.Command("ip", "netns", "list").CombinedOutput(); err != nil {
		t.Skipf("DPLODA_NETNS=1 needs 'ip netns' (iproute2): %v %s", err, strings.TrimSpace(string(out)))
	}
}
