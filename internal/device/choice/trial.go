//go:build cuda || simulated

package choice

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/device/cuda/driver"
)

// A fault within a kernel leaves a process without its GPUs for good. So a GPU beside others, and a
// precision that has a fallback, take the self-check in a process of its own first.

// trialArgument, a driver and a choice make any program with this package that process.
const trialArgument = "--gpu-self-check"

// trialTime is for a driver that must compile the kernels first, and ends a kernel that hangs.
const trialTime = 5 * time.Minute

func init() {
	if len(os.Args) != 4 || os.Args[1] != trialArgument {
		return
	}
	if err := trial(os.Args[2], os.Args[3]); err != nil {
		fmt.Print(err)
		os.Exit(1)
	}
	os.Exit(0)
}

func trial(library, choice string) error {
	c, err := Parse(choice)
	if err != nil {
		return err
	}
	_, err = c.open(machineGPUs(library))
	return err
}

// tryApart returns why a choice fails on a GPU in another process. Where none can be started it returns nil,
// and this process takes the risk.
func tryApart(t *driver.Table, c Choice, ordinal int) error {
	c.gpus = strconv.Itoa(ordinal)
	program, err := os.Executable()
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), trialTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, trialArgument, t.Path, c.String())
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	switch why := strings.TrimSpace(string(out)); {
	case !errors.As(err, new(*exec.ExitError)):
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("the self-check of GPU %d has not ended after %v", ordinal, trialTime)
	case why != "":
		return errors.New(why)
	}
	return fmt.Errorf("the self-check of GPU %d crashes (%w)", ordinal, err)
}
