//go:build linux

// Command avx512 is the first process of the emulated machine that ./run starts: it
// runs the test binary that lies beside it, says how that ended, and turns the machine
// off.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func main() {
	fmt.Println("begun")
	fmt.Println("ended:", test())
	time.Sleep(time.Second) // the serial port is slow
	if err := syscall.Reboot(syscall.LINUX_REBOOT_CMD_POWER_OFF); err != nil {
		fmt.Println(err)
	}
}

func test() error {
	for _, fs := range []string{"proc", "devtmpfs", "tmpfs"} {
		dir := map[string]string{"proc": "/proc", "devtmpfs": "/dev", "tmpfs": "/tmp"}[fs]
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		if err := syscall.Mount(fs, dir, fs, 0, ""); err != nil {
			return fmt.Errorf("%s: %w", dir, err)
		}
	}
	flags, err := os.ReadFile("/flags")
	if err != nil {
		return err
	}
	// Without XFD (see ./run) Linux does not learn that a thread has tiles, and drops them when
	// it turns to another. So no thread of the test is interrupted by one: they inherit this.
	runtime.LockOSThread()
	if err := unix.SchedSetAttr(0, &unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: 1}, 0); err != nil {
		return fmt.Errorf("scheduling: %w", err)
	}
	cmd := exec.Command("/test", strings.Fields(string(flags))...)
	cmd.Env = []string{"DPLODA_CPU=avx512", "KERNEL_BY_THE_MANUAL=1"} // no test passes for lack of instructions
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stdout
	return cmd.Run()
}
