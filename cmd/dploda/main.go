// Dploda is a distributed, data-parallel trainer of DP-LoDA: DP-SGD on low-rank adapters of a
// diffusion model. It gives synthetic images and a statement of the privacy that was spent.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/run/setup/forecast"
	"github.com/dploda/dploda/internal/system/logs"
	"github.com/dploda/dploda/internal/system/safeguard"
	_ "github.com/dploda/dploda/internal/system/safeguard/early"
)

// Exit codes. A service that a signal ends has done its work, and exits with exitOK.
const (
	exitOK      = 0
	exitFailed  = 1
	exitUsage   = 2
	exitStopped = 3 // by a signal, before the work was done
)

// collectRarelyAtFirst spares short commands most collections, of which a small heap has one every few megabytes.
// The ballast counts as live, but is never touched and so takes no memory. It is gone before a run's heap peaks.
func collectRarelyAtFirst() {
	ballast := make([]byte, 64<<20)
	time.AfterFunc(2*time.Second, func() { runtime.KeepAlive(ballast) })
}

// echoTime is how long after the first signal a SIGTERM counts as the same one.
const echoTime = 2 * time.Second

// ignoreEchoes keeps a SIGTERM that arrives twice from ending the program before its checkpoint. Slurm
// signals every process of a job, and wrappers pass their own signal on.
func ignoreEchoes(stopping context.Context) {
	echoes := make(chan os.Signal, 1)
	signal.Notify(echoes, syscall.SIGTERM)
	context.AfterFunc(stopping, func() {
		time.Sleep(echoTime)
		signal.Stop(echoes)
	})
}

func main() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(forecast.GarbagePercent)
		collectRarelyAtFirst()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// A second signal ends the program at once: no moment is a wrong one.
	context.AfterFunc(ctx, stop)
	ignoreEchoes(ctx)
	onHangUp(stop)
	if err := safeguard.Process(); err != nil {
		fmt.Fprintln(os.Stderr, "dploda: warning:", err)
	}
	code := execute(ctx, os.Args[1:])
	stop()
	os.Exit(code)
}

func execute(ctx context.Context, args []string) int {
	root := newRoot()
	root.SetArgs(args)
	var called *cobra.Command
	err := safeguard.Contain(func() (err error) {
		if err := cpu.CheckEnvironment(); err != nil {
			return terminal.Usage(err)
		}
		called, err = root.ExecuteContextC(ctx)
		return err
	})
	if err == nil {
		return exitOK
	}
	if errors.Is(err, errStopped) || errors.Is(err, syscall.EPIPE) && outputClosed() {
		return exitStopped
	}
	writeFailure(err)
	fmt.Fprintln(os.Stderr, "dploda:", completeHints(called, logs.Redact(inputs.ForOwner(err)+aboutFlags(called, err))))
	if errors.Is(err, terminal.ErrUsage) {
		return exitUsage
	}
	if errors.Is(err, context.Canceled) {
		return exitStopped
	}
	return exitFailed
}

func newRoot() *cobra.Command {
	var version bool
	root := &cobra.Command{
		Use:   "dploda",
		Short: "dploda is a distributed, data-parallel trainer of DP-LoDA",
		Long: `DP-LoDA is DP-SGD on low-rank adapters of a diffusion model. From private images, a run makes
synthetic ones that may be shared, and a verifiable statement of the differential privacy spent.

Limits: a class needs about 60 images (or people) at ε = 8, and 400 at ε = 1. Images have at most
256 pixels a side, and anatomy is rough. The accuracy comes from dploda's additions, a private
Gaussian mixture and a guide of private statistics; the default's adapters add nothing measurable.
Every machine that trains reads all images of its site. Spent ε does not come back.`,
		SilenceErrors:     true,
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: true},
		Args:              noArgs,
		PersistentPreRunE: refuseWritingIntoShare,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if version {
				_, err := fmt.Fprint(cmd.OutOrStdout(), versionText())
				return err
			}
			return cmd.Help()
		},
	}
	root.Flags().BoolVar(&version, "version", false, "print the version and the device")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 { // the flag may be a mistyped command's
			if err := cmd.ValidateArgs(words); err != nil {
				return err
			}
		}
		problem, _, _ := strings.Cut(err.Error(), ": strconv.") // Go's own words help nobody
		return terminal.Usage(terminal.Public(fmt.Errorf("%s (see '%s --help')", problem, cmd.CommandPath())))
	})
	addCommands(root)
	setHelp(root)
	return root
}
