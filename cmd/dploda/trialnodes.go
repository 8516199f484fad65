package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/dploda/dploda/internal/cluster"
	"github.com/dploda/dploda/internal/network/certs"
	"github.com/dploda/dploda/internal/system/clock"
	"github.com/dploda/dploda/internal/system/disk"
)

// trial is a cluster of child processes.
type trial struct {
	folder  string
	address cluster.Address
	workers int
	out     io.Writer

	coordinators []string // their addresses
	nodes        []*trialNode
}

type trialNode struct {
	certs.Node
	args []string
	pid  atomic.Int64
}

const (
	trialOperator = "operator"
	// trialRestart is long enough to watch the cluster do without a node.
	trialRestart = 10 * time.Second
	trialStop    = 10 * time.Second // from SIGTERM to SIGKILL
)

func (t *trial) nodesFolder() string         { return filepath.Join(t.folder, "nodes") }
func (t *trial) identity(name string) string { return filepath.Join(t.nodesFolder(), name) }

// plan makes the nodes' command lines, and the certificates that the folder lacks.
func (t *trial) plan() error {
	for i := range 3 {
		port := func(k int) string {
			return cluster.Address{Host: t.address.Host, Port: t.address.Port + 10*i + k}.String()
		}
		if err := (cluster.Address{Host: t.address.Host, Port: t.address.Port + 10*i}).CheckPorts(); err != nil {
			return fmt.Errorf("--address: does another trial run? %w", err)
		}
		name := fmt.Sprint("c", i+1)
		n := &trialNode{Node: certs.Node{Name: name, Role: certs.Coordinator}}
		n.args = []string{"--state", t.identity(name) + ".state", "--listen", port(0), "--bus", port(1), "--routes", port(2)}
		if i == 0 {
			n.args = append(n.args, "--init")
		}
		t.coordinators, t.nodes = append(t.coordinators, port(0)), append(t.nodes, n)
	}
	threads := strconv.Itoa(max(1, runtime.NumCPU()/t.workers))
	for i := range t.workers {
		t.nodes = append(t.nodes, &trialNode{Node: certs.Node{Name: fmt.Sprint("w", i+1), Role: certs.Worker}, args: []string{"--threads", threads}})
	}
	if !disk.Exists(t.nodesFolder()) {
		if err := certs.Init(t.nodesFolder(), []certs.Node{{Name: trialOperator, Role: certs.Operator}}); err != nil {
			return err
		}
	}
	for _, n := range t.nodes {
		// Several workers cannot share a GPU.
		n.args = append([]string{string(n.Role), "--identity", t.identity(n.Name), "--join", strings.Join(t.coordinators, ","), "--admin", "off", "--device", "cpu"}, n.args...)
		if disk.Exists(t.identity(n.Name)) {
			continue
		}
		if err := certs.IssueInto(t.nodesFolder(), n.Node); err != nil {
			return err
		}
	}
	return nil
}

// supervise runs a node until ctx ends, and restarts it when it is killed. One that fails by
// itself ends the trial.
func (t *trial) supervise(ctx context.Context, n *trialNode) error {
	path := t.identity(n.Name) + ".log"
	log, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	program, err := os.Executable()
	if err != nil {
		return err
	}
	for again := false; ; again = true {
		cmd := exec.CommandContext(ctx, program, n.args...)
		cmd.Stderr, cmd.WaitDelay, cmd.SysProcAttr = log, trialStop, endWithParent()
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
		if err := cmd.Start(); err != nil {
			return fmt.Errorf("%s %s cannot be started: %w", n.Role, n.Name, err)
		}
		n.pid.Store(int64(cmd.Process.Pid))
		if again {
			fmt.Fprintf(t.out, "%s %s is back, as process %d\n", n.Role, n.Name, cmd.Process.Pid)
		}
		var exit *exec.ExitError
		if errors.As(cmd.Wait(), &exit) && exit.ExitCode() > 0 && ctx.Err() == nil {
			return fmt.Errorf("%s %s has failed: %s", n.Role, n.Name, lastComplaint(path))
		}
		if clock.Sleep(ctx, time.Second) != nil { // Ctrl-C may reach the nodes first
			return nil
		}
		fmt.Fprintf(t.out, "%s %s is gone, and will be restarted\n", n.Role, n.Name)
		if clock.Sleep(ctx, trialRestart-time.Second) != nil {
			return nil
		}
	}
}

// lastComplaint is the error with which a node's log ends.
func lastComplaint(path string) string {
	text, _ := os.ReadFile(path)
	if i := strings.LastIndex("\n"+string(text), "\ndploda: "); i >= 0 {
		line, _, _ := strings.Cut(string(text[i+len("dploda: "):]), "\n")
		return line
	}
	return "see " + path
}

func (t *trial) killLines(leader string) string {
	var b strings.Builder
	for _, n := range t.nodes {
		leads := ""
		if n.Name == leader {
			leads = ", which leads"
		}
		fmt.Fprintf(&b, "  kill -9 %-8d # %s %s%s\n", n.pid.Load(), n.Role, n.Name, leads)
	}
	return b.String()
}
