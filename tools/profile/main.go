//go:build linux

// Profile runs a config up to three times and prints how well it uses its processors:
//
//	go build -C tools -o ../profile ./profile
//	./profile [-only kernels,cores,workers] [-keep FOLDER] CONFIG
//
// Each run has a throw-away ledger, so give it images that are no secret. It needs taskset and, for
// the ratio of wall times, two idle cores.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/runner"
	"github.com/dploda/dploda/internal/run/runner/tasks"
	"github.com/dploda/dploda/internal/run/setup/draft"
	"github.com/dploda/dploda/internal/run/statedir"
)

// folderVariable tells a child process, and its workers, the folder of their measurement.
const folderVariable = "PROFILE_FOLDER"

var (
	only    = flag.String("only", "kernels,cores,workers", "the ratios to measure")
	keep    = flag.String("keep", "", "a new folder in which the runs and their profiles stay")
	cores   = flag.String("cores", "0,1", "two processors that are not threads of one core")
	workers = flag.Int("workers", 8, "the number of worker processes")
)

func main() {
	if flag.Parse(); flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: profile [flags] CONFIG")
		os.Exit(2)
	}
	do := measure
	if os.Getenv(folderVariable) != "" {
		do = child
	}
	if err := do(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func measure() (err error) {
	root := *keep
	if root == "" {
		root, err = os.MkdirTemp("", "profile")
		defer os.RemoveAll(root)
	} else {
		err = os.Mkdir(root, 0o700)
	}
	if err != nil {
		return err
	}
	var one time.Duration
	if strings.Contains(*only, "kernels") || strings.Contains(*only, "cores") {
		folder := filepath.Join(root, "one")
		if one, err = start(folder, strings.Split(*cores, ",")[0], 1); err != nil {
			return err
		}
		if err := printShares(folder); err != nil {
			return err
		}
	}
	if strings.Contains(*only, "cores") {
		two, err := start(filepath.Join(root, "two"), *cores, 1)
		if err != nil {
			return err
		}
		fmt.Printf("two cores are %.2f times as fast as one (%.0f s, %.0f s)\n", one.Seconds()/two.Seconds(), two.Seconds(), one.Seconds())
	}
	if !strings.Contains(*only, "workers") {
		return nil
	}
	folder := filepath.Join(root, "workers")
	if _, err := start(folder, *cores, *workers); err != nil {
		return err
	}
	return printProcesses(folder)
}

// start runs the config in a child process on the given processors, and returns its wall time.
func start(folder, processors string, workers int) (time.Duration, error) {
	program, err := os.Executable()
	if err != nil {
		return 0, err
	}
	if err := os.Mkdir(folder, 0o700); err != nil {
		return 0, err
	}
	cmd := exec.Command("taskset", "-c", processors, program, "-workers", strconv.Itoa(workers), flag.Arg(0))
	cmd.Env = append(os.Environ(), folderVariable+"="+folder, "XDG_STATE_HOME="+filepath.Join(folder, "state"), "XDG_CACHE_HOME="+filepath.Join(folder, "cache"))
	cmd.Stderr = os.Stderr
	began := time.Now()
	err = cmd.Run()
	return time.Since(began), err
}

// child is the coordinator or a worker. It leaves its processor time and, as the only process, its profile.
func child() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	folder, name := os.Getenv(folderVariable), "coordinator"
	work := func() error { return coordinate(ctx, folder) }
	if flag.Arg(0) == "worker" {
		name, work = fmt.Sprint("worker-", os.Getpid()), func() error { return tasks.Serve(ctx, os.Stdin) }
	}
	if *workers == 1 { // with more, the profiler's own wake-ups would count as the coordinator's work
		profile, err := os.Create(filepath.Join(folder, name+".pprof"))
		if err != nil {
			return err
		}
		defer profile.Close()
		if err := pprof.StartCPUProfile(profile); err != nil {
			return err
		}
		defer pprof.StopCPUProfile()
	}
	failed := work()
	var used syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &used); err != nil {
		return err
	}
	usage := fmt.Appendln(nil, float64(used.Utime.Nano()+used.Stime.Nano())/1e9, used.Maxrss>>10)
	return errors.Join(failed, os.WriteFile(filepath.Join(folder, name+".usage"), usage, 0o600))
}

func coordinate(ctx context.Context, folder string) error {
	spec, err := config.LoadRun(flag.Arg(0))
	if err != nil {
		return err
	}
	if spec, err = draft.Tune(spec, spec.Base); err != nil {
		return err
	}
	spec.Workers.Count, spec.Workers.Min, spec.Workers.Threads, spec.Workers.Processes = *workers, *workers, 0, *workers > 1
	state, p := filepath.Join(folder, "state", "dploda"), spec.Privacy
	if !spec.Data.Public {
		domain := statedir.DomainSpec{Name: p.Domain, Epsilon: p.Epsilon, Delta: p.Delta, Unit: "image", Adjacency: p.Adjacency}
		if spec.Data.Grouped() {
			domain.Unit = "group"
		}
		if _, err := statedir.RegisterDomain(state, domain); err != nil {
			return err
		}
	}
	_, err = runner.Run(ctx, spec, runner.RunOptions{Out: filepath.Join(folder, "run"), State: state}, nil)
	return err
}

// These match a frame in the stack of a profile's sample.
const (
	kernelFrame  = `internal/device/cpu/kernel\.`
	opListFrame  = `internal/device/cpu\.\(\*stream\)\.Run$`
	updateFrame  = `internal/device/cpu\.(\(\*optimizer\)\.Step|\(\*weightStore\)\.pack|\(\*stream\)\.(Reduce|ZeroGradient))$` // kernels on a GPU, without a transfer
	readingFrame = `dploda/dataset[./]|dploda/internal/inputs\.`
)

// printShares says how much of the processor time is in the kernels, and how much a GPU would take over.
func printShares(folder string) error {
	var failed error
	percent := func(filters ...string) float64 {
		arguments := slices.Concat([]string{"tool", "pprof", "-top", "-nodefraction=0"}, filters, []string{filepath.Join(folder, "coordinator.pprof")})
		top, err := exec.Command("go", arguments...).CombinedOutput()
		_, summary, _ := strings.Cut(string(top), "accounting for ")
		var seconds string
		var share float64
		if _, scanErr := fmt.Sscanf(summary, "%s %g%%", &seconds, &share); err != nil || scanErr != nil {
			failed = fmt.Errorf("go tool pprof gives no share (%v): %s", err, top)
		}
		return share
	}
	kernels, opLists, reading := percent("-focus="+kernelFrame), percent("-focus="+opListFrame), percent("-focus="+readingFrame)
	if updates := percent("-focus=" + updateFrame); failed == nil {
		fmt.Printf("%.1f %% of the processor time is in the kernels, and %.1f %% reads files; of the rest, %.1f %% is on the device: %.1f %% in op lists, and %.1f %% in updating its weights\n",
			kernels, reading, 100*(opLists+updates)/(100-reading), 100*opLists/(100-reading), 100*updates/(100-reading))
	}
	return failed
}

func printProcesses(folder string) error {
	files, err := filepath.Glob(filepath.Join(folder, "*.usage")) // the coordinator's is the first
	if err != nil || len(files) < 2 {
		return fmt.Errorf("no worker has left its time in %s", folder)
	}
	seconds, total := make([]float64, len(files)), 0.0
	for i, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		var memory int
		if _, err := fmt.Sscan(string(content), &seconds[i], &memory); err != nil {
			return err
		}
		total += seconds[i]
		fmt.Printf("%-16s %8.1f s %6d MiB\n", strings.TrimSuffix(filepath.Base(file), ".usage"), seconds[i], memory)
	}
	excess := slices.Max(seconds[1:]) - (total-seconds[0])/float64(len(files)-1)
	fmt.Printf("%.1f %% of the work is on a single machine: %.1f %% on the coordinator, %.1f %% on the busiest worker beyond the mean\n",
		100*(seconds[0]+excess)/total, 100*seconds[0]/total, 100*excess/total)
	return nil
}
