package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"

	"github.com/spf13/cobra"

	"github.com/dploda/dploda/cmd/internal/bench/ring"
	"github.com/dploda/dploda/internal/format/terminal"
)

func newBenchRing() *cobra.Command {
	var f benchFlags
	var processes bool
	o := ring.Options{}
	cmd := &cobra.Command{
		Use:   "ring",
		Short: "Measure how sums travel between workers",
		Long: `ring measures what joins the workers of a step, on vectors of 4-byte integers over
the loopback interface, every way in turn, every sum checked:

  reduce-scatter, coordinator, broadcast   what a run does: partial sums go
        round, finished segments to the coordinator, parameters of the same
        length back to all in parts, with credit
  ring all-reduce    the same ring to its end, over the embedded message bus
        (nats) with and without TLS, over plain sockets (tcp: no TLS, no
        generations), and over mutual TLS from neighbour to neighbour
  gather, broadcast  whole vectors to the coordinator, parameters back
  memcpy             one copy of one vector

A round lasts from the word to begin until all ranks have what they need. Medians
of --repeat rounds, after one that is not counted, and, while all ranks are in one
process, of its processor time, which other programs disturb less. The goals: at 20 MB a ring over
the bus takes at most 1.6 times one over sockets, with TLS on both or on neither;
what a run does is no slower than a full ring. Ranks, servers and coordinator
share this machine's processors: on several machines each has its own.

--json prints one document: command, machine, cpu, go, processes, repeat, rows of
  ranks, bytes (of a vector), way, link, seconds (median), rounds, cpu_seconds,
  over_tcp (times the ring over plain sockets), gbps
and goals of name, ranks, bytes, ratio, ratio_cpu, at_most, met.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkRing(o); err != nil {
				return terminal.Usage(err)
			}
			if processes {
				o.Process = ringProcess
			}
			o.Observe = func(name string) { fmt.Fprintln(cmd.ErrOrStderr(), name) }
			d, err := ring.Measure(cmd.Context(), o)
			return f.print(cmd, d, err)
		},
	}
	flags := cmd.Flags()
	flags.BoolVar(&f.json, "json", false, "print one JSON document")
	flags.BoolVar(&processes, "processes", false, "run each rank in a process of its own")
	flags.IntSliceVar(&o.Ranks, "ranks", []int{2, 3, 4, 8}, "numbers of ranks")
	flags.IntSliceVar(&o.Megabytes, "sizes", []int{1, 4, 20}, "lengths of the vector in MB (10^6 bytes)")
	flags.IntVar(&o.Repeat, "repeat", 11, "measured rounds of each way")
	return cmd
}

func checkRing(o ring.Options) error {
	switch {
	case len(o.Ranks) == 0 || slices.Min(o.Ranks) < 2 || slices.Max(o.Ranks) > 64:
		return fmt.Errorf("--ranks is %v; give numbers from 2 to 64", o.Ranks)
	case len(o.Megabytes) == 0 || slices.Min(o.Megabytes) < 1 || slices.Max(o.Megabytes) > 200:
		return fmt.Errorf("--sizes is %v; give MB from 1 to 200", o.Megabytes)
	case o.Repeat < 1:
		return fmt.Errorf("--repeat is %d; it must be 1 or more", o.Repeat)
	}
	return nil
}

// newBenchRank is the process that bench ring --processes starts for each rank.
func newBenchRank() *cobra.Command {
	return &cobra.Command{
		Use:    "rank",
		Short:  "Be one rank of bench ring",
		Hidden: true,
		Args:   noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return ring.Serve(cmd.Context(), cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
}

// ringProcess starts one rank; the pipe to its standard input ends it.
func ringProcess(ctx context.Context) (ring.Process, error) {
	program, err := os.Executable()
	if err != nil {
		return ring.Process{}, err
	}
	c := exec.CommandContext(ctx, program, "bench", "rank")
	c.Stderr = os.Stderr
	to, err := c.StdinPipe()
	if err != nil {
		return ring.Process{}, err
	}
	from, err := c.StdoutPipe()
	if err != nil {
		return ring.Process{}, err
	}
	if err := c.Start(); err != nil {
		return ring.Process{}, err
	}
	return ring.Process{To: to, From: from, Close: func() error {
		closed := to.Close()
		_, drained := io.Copy(io.Discard, from) // so that the process can end
		return errors.Join(closed, drained, c.Wait())
	}}, nil
}
