//go:build unix

package main

import (
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"
)

// onHangUp calls stop when the terminal or the reader of the output is gone, as when an SSH connection closes. Unlike a
// second SIGTERM, a second such signal does not end the program: shell and kernel each send one, and so does every
// further line of output.
func onHangUp(stop func()) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGPIPE)
	if !signal.Ignored(syscall.SIGHUP) { // by nohup
		signal.Notify(signals, syscall.SIGHUP)
	}
	go func() {
		for s := range signals {
			if s == syscall.SIGHUP || outputClosed() { // sockets raise SIGPIPE too
				stop()
			}
		}
	}()
}

// outputClosed reports whether standard output or standard error has lost its reader.
func outputClosed() bool {
	outputs := []unix.PollFd{{Fd: 1, Events: unix.POLLOUT}, {Fd: 2, Events: unix.POLLOUT}}
	_, err := unix.Poll(outputs, 0)
	return err == nil && (outputs[0].Revents|outputs[1].Revents)&(unix.POLLERR|unix.POLLHUP) != 0
}
