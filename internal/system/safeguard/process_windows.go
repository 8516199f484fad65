package safeguard

import (
	"os"
	"os/exec"
	"unsafe"

	"golang.org/x/sys/windows"
)

// closeMemory has nothing to do: Go's runtime switches Windows Error Reporting and its dumps off.
func closeMemory() error { return nil }

// Restart runs the program again with a variable set, and exits as that process does. It returns
// only if it cannot start it. Windows has no exec, so this process stays as the parent; Ctrl-C
// reaches both.
func Restart(variable, value string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if err := killChildrenOnExit(); err != nil {
		return err
	}
	child := exec.Cmd{
		Path: program, Args: os.Args, Env: append(os.Environ(), variable+"="+value),
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr,
	}
	err = child.Run()
	if child.ProcessState != nil {
		os.Exit(child.ProcessState.ExitCode())
	}
	return err
}

// killChildrenOnExit puts this process into a job object whose only handle it holds, so that its
// descendants end with it even if it is killed.
func killChildrenOnExit() error {
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return err
	}
	_, err = windows.SetInformationJobObject(job, windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(&killOnClose)), uint32(unsafe.Sizeof(killOnClose)))
	if err != nil {
		return err
	}
	return windows.AssignProcessToJobObject(job, windows.CurrentProcess())
}

// killOnClose is global because its address is passed as an integer, and a stack may move.
var killOnClose = windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION{
	BasicLimitInformation: windows.JOBOBJECT_BASIC_LIMIT_INFORMATION{LimitFlags: windows.JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE},
}
