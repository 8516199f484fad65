package chaos

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dploda/dploda/internal/network/faultproxy"
)

// leaveTime is how long a process may take to end when it is asked to.
const leaveTime = 30 * time.Second

// node is one process of the cluster, which dies and is started again.
type node struct {
	name    string
	program string
	args    []string
	state   string   // its disk: a coordinator's state, a worker's cache
	dir     string   // working folder of a coordinator or a site
	env     []string // nil: this process's
	log     string
	broken  func(text string)

	// Of a site, which ends when its run is complete.
	finishes bool
	finished atomic.Bool

	// Of a coordinator: where others reach it, and where it listens. A site's proxy is its link.
	proxies      []*faultproxy.Proxy
	port, busURL string

	mu     sync.Mutex
	cmd    *exec.Cmd
	ended  chan struct{}
	ending bool // because we want it to
}

func (n *node) start() error {
	f, err := os.OpenFile(n.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	fmt.Fprintf(f, "chaos: %s starts at %s\n", n.name, time.Now().UTC().Format(time.RFC3339Nano))
	cmd := exec.Command(n.program, n.args...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = n.dir, n.env, f, f
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is for this process, which ends the others
	if err := cmd.Start(); err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	ended := make(chan struct{})
	n.cmd, n.ended, n.ending = cmd, ended, false
	go func() {
		_ = cmd.Wait() // its outcome is in ProcessState
		n.mu.Lock()
		wanted := n.ending
		n.mu.Unlock()
		close(ended)
		if !wanted && n.finishes && cmd.ProcessState.Success() {
			n.finished.Store(true)
		} else if !wanted {
			n.broken(fmt.Sprintf("%s ended by itself: %v; see %s", n.name, cmd.ProcessState, n.log))
		}
	}()
	return nil
}

func (n *node) running() (*exec.Cmd, chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cmd, n.ended
}

func (n *node) pid() int {
	cmd, _ := n.running()
	if cmd == nil {
		return 0
	}
	return cmd.Process.Pid
}

func (n *node) signal(s syscall.Signal) {
	if cmd, _ := n.running(); cmd != nil {
		if err := cmd.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
			n.broken(fmt.Sprintf("%s could not be sent a signal: %v", n.name, err))
		}
	}
}

// end ends the process by a signal and waits for it.
func (n *node) end(s syscall.Signal) {
	n.mu.Lock()
	cmd, ended := n.cmd, n.ended
	n.ending = true
	n.mu.Unlock()
	if cmd == nil {
		return
	}
	n.signal(s)
	select {
	case <-ended:
		if code := cmd.ProcessState.ExitCode(); s == syscall.SIGTERM && code != 0 {
			n.broken(fmt.Sprintf("%s, asked to end, ended with %v; see %s", n.name, cmd.ProcessState, n.log))
		}
	case <-time.After(leaveTime):
		// Its goroutines, for the log.
		n.signal(syscall.SIGQUIT)
		time.Sleep(time.Second)
		n.signal(syscall.SIGKILL)
		<-ended
		n.broken(fmt.Sprintf("%s did not end within %v after %v; see %s", n.name, leaveTime, s, n.log))
	}
}

// memory is the resident MiB and the open files.
func (n *node) memory() Memory {
	var m Memory
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", n.pid()))
	if fields := strings.Fields(string(b)); err == nil && len(fields) > 1 {
		pages, _ := strconv.Atoi(fields[1])
		m.MiB = pages * os.Getpagesize() >> 20
	}
	files, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", n.pid()))
	m.Files = len(files)
	return m
}

// panics looks for last words of a Go program in the log.
func (n *node) panics() error {
	b, err := os.ReadFile(n.log)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(b)) {
		for _, word := range []string{"panic: ", "fatal error: ", "WARNING: DATA RACE"} {
			if strings.HasPrefix(line, word) {
				return fmt.Errorf("%s says %q; see %s", n.name, strings.TrimSpace(line), n.log)
			}
		}
	}
	return nil
}

// wipe deletes the state as a lost disk does.
func (n *node) wipe() error {
	return errors.Join(os.RemoveAll(n.state), os.MkdirAll(filepath.Dir(n.state), 0o700))
}
