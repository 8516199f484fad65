package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/testkit/testtier"
)

// TestMain makes this test binary the program dploda for the processes that
// the tests start.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) != "dploda" {
		testtier.Setup(4)
		debug.SetTraceback("all") // package early has switched traces off in this process too
		os.Unsetenv("GOTRACEBACK")
		for _, name := range []string{"CLUSTER", "IDENTITY", "TOKEN", "CACHE", "DATA_DIR"} { // of whoever runs the tests
			os.Unsetenv("DPLODA_" + name)
		}
		if os.Getenv("GOGC") == "" && os.Getenv("DPLODA_TIER") != "full" { // whose tests measure memory
			os.Setenv("GOGC", "400")
		}
		os.Setenv(choice.Variable, "cpu")
		os.Setenv("HF_HUB_OFFLINE", "1") // a test that needs a hub starts its own
	}
	testscript.Main(m, map[string]func(){"dploda": func() {
		runtime.MemProfileRate = 0 // which package testing has switched on
		shareAnswers()
		main()
	}})
}

// process is one run of the program.
type process struct {
	t      *testing.T
	cmd    *exec.Cmd
	stdout transcript
	stderr transcript
	ended  chan struct{}
}

// transcript is a process's output, which tests read while it is written.
type transcript struct {
	mu   sync.Mutex
	text strings.Builder
}

func (o *transcript) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(b)
}

func (o *transcript) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// start starts the program. Its site's state folder is a throw-away one.
func start(t *testing.T, args ...string) *process {
	t.Helper()
	return startProgram(t, "dploda", args...)
}

// startProgram is start of a program that starts it.
func startProgram(t *testing.T, program string, args ...string) *process {
	t.Helper()
	p := &process{t: t, cmd: exec.Command(program, args...), ended: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+t.TempDir(), "XDG_CACHE_HOME="+t.TempDir())
	if program == "dploda" { // or it would restart to set this, as it does under a shell
		p.cmd.Env = append(p.cmd.Env, "GOTRACEBACK=none")
	}
	p.cmd.Stdout, p.cmd.Stderr = &p.stdout, &p.stderr
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		p.cmd.Wait() // its outcome is in ProcessState
		close(p.ended)
	}()
	t.Cleanup(func() { p.strike(syscall.SIGKILL) })
	return p
}

// strike sends a signal and returns the exit code: -1 if a signal ended it.
func (p *process) strike(signal syscall.Signal) int {
	p.t.Helper()
	if err := p.cmd.Process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
		p.t.Error(err)
	}
	return p.wait()
}

func (p *process) wait() int {
	p.t.Helper()
	select {
	case <-p.ended:
	case <-time.After(20 * time.Minute): // a hang, not a slow machine: beside other tests the whole audit has taken more than eight
		p.cmd.Process.Kill()
		p.t.Fatal("the program goes on for twenty minutes")
	}
	return p.cmd.ProcessState.ExitCode()
}

// until waits for a moment in the program's life. It returns false if the
// program ended before.
func (p *process) until(moment func() bool) bool {
	for {
		select {
		case <-p.ended:
			return moment()
		case <-time.After(2 * time.Millisecond):
			if moment() {
				return true
			}
		}
	}
}

// run runs the program to its end and returns its exit code and output.
func run(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	p := start(t, args...)
	code = p.wait()
	if flag := repeatedAdvice(args, p.stdout.String()+p.stderr.String()); flag != "" {
		t.Errorf("dploda %s advises %s, which was given", strings.Join(args, " "), flag)
	}
	return code, p.stdout.String(), p.stderr.String()
}

// refused runs the program, which must end with this code and sentence.
func refused(t *testing.T, code int, sentence string, args ...string) {
	t.Helper()
	got, stdout, stderr := run(t, args...)
	lines := strings.Split(strings.TrimSpace(stderr), "\n")
	if last := lines[len(lines)-1]; got != code || last != "dploda: "+sentence || stdout != "" {
		t.Errorf("dploda %s\nexit code %d, want %d\n%s\nwant the last line\ndploda: %s", strings.Join(args, " "), got, code, stderr+stdout, sentence)
	}
}

func exists(parts ...string) bool {
	_, err := os.Stat(filepath.Join(parts...))
	return err == nil
}

func read(t *testing.T, parts ...string) []byte {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(parts...))
	if err != nil {
		t.Fatal(err)
	}
	return content
}
