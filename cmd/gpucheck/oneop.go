package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/driver"
	"github.com/dploda/dploda/internal/nn/draws"
)

// This file is the half of tools/tunekernel.py that plans and launches, so that a kernel is tuned as it will run.

// opReport tells of one op at one shape. Without a cubin it only names the kernels.
type opReport struct {
	GPU      driver.GPU     `json:"gpu"`
	Format   cuda.Precision `json:"precision"`
	Kernels  []string       `json:"kernels"`
	Error    float64        `json:"error"` // of the result or of a gradient, relative to its norm
	Forward  float64        `json:"forward_seconds"`
	Backward float64        `json:"backward_seconds"`
}

// opList returns the gradient list of a text such as "norm 256 128 32 32", and its examples.
func opList(text string) (*device.OpList, int, error) {
	name, sizes, _ := strings.Cut(text, " ")
	var n []int
	for word := range strings.FieldsSeq(sizes) {
		size, err := strconv.Atoi(word)
		if err != nil || size < 0 {
			return nil, 0, fmt.Errorf("--op: %q is no size", word)
		}
		n = append(n, size)
	}
	b := device.NewBuilder()
	// A source's gradient shows in that of its weights.
	source := func(name string, channels, height, width int) device.Value {
		return b.Linear(b.Input(name, device.Shape{C: 8, H: height, W: width}), b.Param(name, true, channels, 8), device.NoParam)
	}
	var y device.Value
	switch {
	case name == "attention" && len(n) == 5:
		queries, keys, heads, channels := n[1], n[2], n[3], n[3]*n[4]
		y = b.Attention(source("q", channels, 1, queries), source("k", channels, 1, keys), source("v", channels, 1, keys), heads)
	case name == "convolution" && len(n) == 6:
		in, out, side, kernel, rank := n[1], n[2], n[3], n[4], n[5]
		x, same := source("x", in, side, side), device.Pad(kernel/2)
		if y = b.Conv2D(x, b.Param("w", false, out, in, kernel, kernel), b.Param("bias", false, out), same); rank > 0 {
			low := b.SiLU(b.Conv2D(x, b.Param("down", true, rank, in, kernel, kernel), device.NoParam, same))
			y = b.Add(y, b.Linear(low, b.Param("up", true, out, rank), device.NoParam))
		}
	case name == "norm" && len(n) == 4:
		y = b.GroupNorm(source("x", n[1], n[2], n[2]), b.Param("gamma", false, n[1]), b.Param("beta", false, n[1]), n[3], 1e-5, true)
	default:
		return nil, 0, fmt.Errorf("--op: %q is no op with its sizes; see python tools/tunekernel.py --help", text)
	}
	loss := b.MSE(y, b.Input("target", b.Shape(y)), b.Input("weight", device.Shape{C: 1, H: 1, W: 1}))
	b.Output("y", y)
	l, err := b.Gradient(loss, device.PerExample)
	return l, n[0], err
}

// oneOp compares the op with the program's own kernels in float32, and times it.
func oneOp(o *options, out io.Writer) error {
	l, examples, err := opList(o.op)
	if err != nil {
		return err
	}
	s, err := newTestbed(o)
	if err != nil {
		return err
	}
	table, launched, err := s.tuned()
	if err != nil {
		return err
	}
	dev, err := cuda.New(table, cuda.Options{GPU: o.gpu, Precision: o.precision, Lanes: examples})
	if err != nil {
		return err
	}
	if err := cuda.WrongWarpgroups(dev); err != nil {
		return err
	}
	*launched = nil // those were of the device's own trial
	stream, got, err := runOp(dev, l)
	if err != nil {
		return err
	}
	r := opReport{GPU: s.gpu, Format: o.precision, Kernels: slices.Compact(slices.Sorted(slices.Values(*launched)))}
	if o.cubin != "" {
		if r.Error, err = s.opError(l, got); err != nil {
			return err
		}
		if r.Forward, r.Backward, err = s.timeOp(stream, l); err != nil {
			return err
		}
	}
	return json.NewEncoder(out).Encode(r)
}

// tuned returns a driver that takes from the cubin what kernels that has, and where it notes the names of launches.
func (s *testbed) tuned() (*driver.Table, *[]string, error) {
	table, names, launched := *s.table, map[driver.Function]string{}, new([]string)
	var module driver.Module
	if s.cubin != "" {
		image, err := os.ReadFile(s.cubin)
		if err != nil {
			return nil, nil, err
		}
		if err := s.do(func() (err error) {
			module, err = s.table.LoadModule(image)
			return err
		}); err != nil {
			return nil, nil, err
		}
	}
	table.Function = func(own driver.Module, name string) (f driver.Function, err error) {
		if s.cubin != "" {
			f, err = s.table.Function(module, name)
		}
		const notFound = 500 // CUDA_ERROR_NOT_FOUND
		if e, ok := errors.AsType[*driver.Error](err); s.cubin == "" || ok && e.Code == notFound {
			f, err = s.table.Function(own, name)
		}
		names[f] = name
		return f, err
	}
	table.Launch = func(stream driver.Stream, l driver.Launch) error {
		*launched = append(*launched, names[l.Function])
		return s.table.Launch(stream, l)
	}
	return &table, launched, nil
}

// runOp gives all lanes one random example, since a GPU is faster on zeros. It returns the last lane's result and gradients.
func runOp(dev device.Device, l *device.OpList) (s device.Stream, results [][]float32, err error) {
	random := draws.New(draws.SeedKey(1, "op")).Stream(0, 0, draws.Noise)
	normal := func(n int, deviation float64) []float32 {
		v := make([]float32, n)
		for i := range v {
			v[i] = float32(deviation * random.Normal())
		}
		return v
	}
	e, err := dev.Compile(l)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range l.Params() {
		err = errors.Join(err, e.SetParam(p.Name, normal(p.Len(), math.Sqrt(float64(p.Dims[0])/float64(p.Len())))))
	}
	if err != nil {
		return nil, nil, err
	}
	if s, err = e.NewStream(); err != nil {
		return nil, nil, err
	}
	for _, in := range l.Inputs {
		x := normal(l.Shapes[in.Value].Len(), 1)
		for lane := range dev.Lanes() {
			err = errors.Join(err, s.SetInput(in.Name, lane, x))
		}
	}
	y, gradient := make([]float32, l.Shapes[l.Outputs[0].Value].Len()), make([]float32, l.Trainable())
	results = [][]float32{y}
	for _, p := range l.Params() {
		if p.Trainable {
			results = append(results, gradient[p.Offset:][:p.Len()])
		}
	}
	return s, results, errors.Join(err, s.Run(), s.Output("y", dev.Lanes()-1, y), s.Gradient(dev.Lanes()-1, gradient))
}

// opError fails where a result is further from that of float32 than its precision explains.
func (s *testbed) opError(l *device.OpList, got [][]float32) (worst float64, err error) {
	exact, most := cuda.SIMT, 1e-4
	if s.precision == cuda.BFloat16 {
		exact, most = cuda.Float32, 0.05
	}
	dev, err := s.device(exact, 1)
	if err != nil {
		return 0, err
	}
	_, want, err := runOp(dev, l)
	if err != nil {
		return 0, err
	}
	for i := range want {
		worst = max(worst, relativeError(got[i], want[i]))
	}
	if !(worst <= most) {
		return worst, fmt.Errorf("the result or a gradient is wrong by %.2g of its norm, where %s explains %g", worst, s.precision, most)
	}
	return worst, nil
}

// timeOp leaves out the sources and the loss, which are the ops that read inputs.
func (s *testbed) timeOp(stream device.Stream, l *device.OpList) (forward, backward float64, err error) {
	runs := 20
	if s.small {
		runs = 1
	}
	profiler := stream.(device.Profiler)
	for range 2 { // the first round warms up
		profiler.Profile()
		for range runs {
			err = errors.Join(err, stream.Run())
		}
	}
	sum := &forward
	for i, took := range profiler.OpTimes() {
		if _, begins := l.Ops[i].(*device.Fill); begins {
			sum = &backward
		} else if !slices.ContainsFunc(l.Inputs, func(in device.NamedValue) bool { return slices.Contains(l.Ops[i].Reads(), in.Value) }) {
			*sum += took.Seconds() / float64(runs)
		}
	}
	return forward, backward, err
}
