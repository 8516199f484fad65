package vit_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/nn/vit"
)

func processorTime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &now) // Linux has it
	return time.Duration(now.Nano())
}

func median(v []float64) float64 { return slices.Sorted(slices.Values(v))[len(v)/2] }

// A peer is tools/bench_vit.py, with which a benchmark takes turns on one thread and by processor time.
type peer struct {
	name    string
	ask     io.Writer
	answers *bufio.Reader
	model   *vit.Model
}

func startPeer(b *testing.B, name string) peer {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		b.Skip("set DPLODA_PYTHON to a Python with what tools/bench_vit.py needs, and a way to the hub, to run this benchmark")
	}
	cmd := exec.Command(python, filepath.Join("..", "..", "..", "tools", "bench_vit.py"), "facebook/dinov2-small", name)
	ask, answers := must(cmd.StdinPipe())(b), bufio.NewReader(must(cmd.StdoutPipe())(b))
	cmd.Stderr = os.Stderr
	check(b, cmd.Start())
	b.Cleanup(func() {
		ask.Close()
		check(b, cmd.Wait())
	})
	return peer{name, ask, answers, must(vit.Load(strings.TrimSpace(must(answers.ReadString('\n'))(b))))(b)}
}

// takeTurns times a stream whose lanes have images of a side.
func (p peer) takeTurns(b *testing.B, s device.Stream, lanes, side int, list *device.OpList) {
	for lane := range lanes {
		check(b, s.SetInput("image", lane, wave(3*side*side, float64(lane+1))))
	}
	turn := func() (ours, theirs float64) {
		must(fmt.Fprintln(p.ask, lanes, side))(b)
		must(fmt.Fscanln(p.answers, &theirs))(b)
		began := processorTime()
		check(b, s.Run())
		return (processorTime() - began).Seconds(), theirs
	}
	turn()
	var seconds, ratios []float64
	for b.Loop() {
		ours, theirs := turn()
		seconds, ratios = append(seconds, ours), append(ratios, theirs/ours)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(1e3*median(seconds)/float64(lanes), "ms/image")
	b.ReportMetric(float64(list.FLOPs())*float64(lanes)/median(seconds)/1e9, "GFLOP/s")
	b.ReportMetric(median(ratios), "x-"+p.name)
}

var benchedLayers = []int{1, 3, 6, 9, 12}

// BenchmarkBesidePyTorch computes the features of 16 images and their gradient, in each of the processor's newest arithmetics.
func BenchmarkBesidePyTorch(b *testing.B) {
	pytorch, devices := startPeer(b, "pytorch"), []device.Device{withInt8{cpu.New()}}
	family := func(kind string) string { return kind[:strings.LastIndex(kind, "-")] }
	for _, kind := range slices.CompactFunc(cpu.Kinds(), func(x, y string) bool { return family(x) == family(y) }) {
		devices = append(devices, must(cpu.OfKind(kind))(b))
	}
	for _, side := range []int{112, 84, 56} {
		for _, dev := range devices {
			b.Run(fmt.Sprintf("%d/%s", side, dev.Kind()), func(b *testing.B) {
				p := newPass(b, dev, pytorch.model, device.Shape{C: 3, H: side, W: side}, benchedLayers)
				for lane := range dev.Lanes() {
					p.set(b, lane, make([]float32, p.pixels), wave(p.features, 1))
				}
				pytorch.takeTurns(b, p, dev.Lanes(), side, p.list)
				b.ReportMetric(float64(p.memory.Weights+p.memory.ArenaPerStream)/1e6, "MB")
			})
		}
	}
}

// BenchmarkBesideONNXRuntime computes the features of 16 images at the size of steering. Both multiply in int8.
func BenchmarkBesideONNXRuntime(b *testing.B) {
	const side = 84
	onnx, dev, builder := startPeer(b, "onnxruntime"), cpu.New(), device.NewBuilder()
	net := onnx.model.On(builder)
	net.Int8 = true
	builder.Output("features", must(net.Features(builder.Input("image", device.Shape{C: 3, H: side, W: side}), benchedLayers))(b))
	list := must(builder.Forward())(b)
	e := must(dev.Compile(list))(b)
	check(b, net.SetParams(e))
	onnx.takeTurns(b, must(e.NewStream())(b), dev.Lanes(), side, list)
}
