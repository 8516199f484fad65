// Command gpucheck makes the most of a few minutes on a machine with an NVIDIA GPU: it
// checks the CUDA device there, measures how fast it trains, and says where the time
// goes. It needs the driver and nothing else. See docs/hardware.md#gpus.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dploda/dploda/internal/device/cuda"
)

// options are what a person chose.
type options struct {
	driver    string
	gpu       int
	precision cuda.Precision
	small     bool
	seconds   float64
	python    string
	encoder   string
	op, cubin string

	stages []stage
	json   string
	child  string // STAGE:N in a process that runs the checks of a stage from N on
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := run(ctx, os.Args[1:], os.Stdout)
	if errors.Is(err, flag.ErrHelp) {
		return
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "gpucheck:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	if o.child != "" {
		return serve(o, out)
	}
	if o.op != "" {
		return oneOp(o, out)
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	remove, err := cacheKernels()
	if err != nil {
		return err
	}
	defer remove()
	return newParent(program, args, o, out).run(ctx)
}

// cacheKernels gives the stages' processes a folder for compiled kernels, unless the person has named one, and returns a
// function that removes it. The driver of a GPU above capability 9.0 compiles the kernels, which takes longer than a check may.
// Its own folder is under $HOME, and containers often have none.
func cacheKernels() (func(), error) {
	const variable = "CUDA_CACHE_PATH"
	if os.Getenv(variable) != "" {
		return func() {}, nil
	}
	folder, err := os.MkdirTemp("", "gpucheck-kernels-")
	if err != nil {
		return nil, err
	}
	remove := func() { _ = os.RemoveAll(folder) }
	return remove, os.Setenv(variable, folder)
}

func parse(args []string) (*options, error) {
	o := &options{}
	f := flag.NewFlagSet("gpucheck", flag.ContinueOnError)
	f.Usage = func() {
		fmt.Fprintf(f.Output(), "usage: gpucheck [flags]\n\nThe stages, in their order, and the time that each may take:\n\n")
		for _, s := range stages {
			fmt.Fprintf(f.Output(), "  %-12s %-5v %s\n", s.name, s.limit, s.about)
		}
		fmt.Fprintln(f.Output())
		f.PrintDefaults()
	}
	f.StringVar(&o.driver, "driver", "", "the NVIDIA driver's library `FILE`, if it is in none of the usual places")
	f.IntVar(&o.gpu, "gpu", 0, "the GPU's `NUMBER`")
	precision := f.String("precision", "", "bf16, f32 or f32-simt, of what is measured (default: the fastest that the GPU has); the checks take all")
	f.BoolVar(&o.small, "small", false, "tiny networks and batches: a test of gpucheck, whose figures mean nothing")
	f.Float64Var(&o.seconds, "seconds", 3, "least `TIME` of a measurement")
	f.StringVar(&o.python, "python", "python3", "the Python `PROGRAM` that may have torch")
	f.StringVar(&o.encoder, "encoder", "", "the `FOLDER` of a DINOv2, such as facebook/dinov2-small (default: a tiny one of random weights)")
	f.StringVar(&o.json, "json", "", "write everything to this `FILE`, again after each check")
	f.StringVar(&o.op, "op", "", "in place of the stages, run this `OP` with its sizes, for tools/tunekernel.py")
	f.StringVar(&o.cubin, "cubin", "", "check and time --op with the kernels of this `FILE`")
	f.StringVar(&o.child, "child", "", "")
	only := f.String("only", "", "run these `STAGES` alone, as in find,speed")
	skip := f.String("skip", "", "leave these `STAGES` out")
	limit := f.String("limit", "", "the `TIME` of each stage, as in 2m, or of some, as in speed=4m,torch=90s")
	if err := f.Parse(args); err != nil {
		return nil, err
	}
	if f.NArg() > 0 {
		return nil, fmt.Errorf("it takes flags only, not %q", f.Arg(0))
	}
	o.precision = cuda.Precision(*precision)
	if o.precision != "" && !slices.Contains(precisions, o.precision) {
		return nil, fmt.Errorf("--precision is bf16, f32 or f32-simt, not %q", *precision)
	}
	return o, o.choose(*only, *skip, *limit)
}

// choose sets the stages and their limits.
func (o *options) choose(only, skip, limit string) error {
	o.stages = slices.Clone(stages)
	if o.small { // on something much slower than a GPU
		for i := range o.stages {
			o.stages[i].limit, o.stages[i].each = time.Hour, time.Hour
		}
	}
	find := func(name string) (*stage, error) {
		for i := range o.stages {
			if o.stages[i].name == name {
				return &o.stages[i], nil
			}
		}
		return nil, fmt.Errorf("there is no stage %q; see gpucheck --help", name)
	}
	for part := range strings.SplitSeq(limit, ",") {
		name, value, single := strings.Cut(part, "=")
		if !single {
			value = part
		}
		if limit == "" {
			break
		}
		d, err := time.ParseDuration(value)
		if err != nil || d <= 0 {
			return fmt.Errorf("--limit: %q is no time, as 90s or 2m are", value)
		}
		if !single {
			for i := range o.stages {
				o.stages[i].limit = d
			}
			continue
		}
		s, err := find(name)
		if err != nil {
			return err
		}
		s.limit = d
	}
	kept := map[string]bool{}
	for _, list := range []struct {
		names string
		keep  bool
	}{{only, true}, {skip, false}} {
		for name := range strings.SplitSeq(list.names, ",") {
			if list.names == "" {
				break
			}
			if _, err := find(name); err != nil {
				return err
			}
			kept[name] = list.keep
		}
	}
	o.stages = slices.DeleteFunc(o.stages, func(s stage) bool {
		keep, named := kept[s.name]
		return named && !keep || !named && only != ""
	})
	return nil
}
