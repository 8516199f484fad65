package vit_test

import (
	"bufio"
	"fmt"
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
	"github.com/dploda/dploda/internal/vit"
)

func processorTime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &now) // Linux has it
	return time.Duration(now.Nano())
}

func median(v []float64) float64 { return slices.Sorted(slices.Values(v))[len(v)/2] }

// BenchmarkBesidePyTorch takes turns with PyTorch at the features of 16 images and their gradient, on
// one thread and by processor time, in each of the processor's newest arithmetics.
func BenchmarkBesidePyTorch(b *testing.B) {
	python := os.Getenv("DPLODA_PYTHON")
	if python == "" {
		b.Skip("set DPLODA_PYTHON to a Python with transformers and torch, and a way to the hub, to run this benchmark")
	}
	cmd := exec.Command(python, "-B", filepath.Join("..", "..", "tools", "bench_vit.py"), "facebook/dinov2-small")
	ask, answers := must(cmd.StdinPipe())(b), bufio.NewReader(must(cmd.StdoutPipe())(b))
	check(b, cmd.Start())
	defer func() {
		ask.Close()
		check(b, cmd.Wait())
	}()
	m := must(vit.Load(strings.TrimSpace(must(answers.ReadString('\n'))(b))))(b)
	family := func(kind string) string { return kind[:strings.LastIndex(kind, "-")] }
	for _, side := range []int{112, 84, 56} {
		for _, kind := range slices.CompactFunc(cpu.Kinds(), func(x, y string) bool { return family(x) == family(y) }) {
			b.Run(fmt.Sprintf("%d/%s", side, kind), func(b *testing.B) {
				dev := must(cpu.OfKind(kind))(b)
				p := newPass(b, dev, m, device.Shape{C: 3, H: side, W: side}, []int{1, 3, 6, 9, 12})
				for lane := range dev.Lanes() {
					p.set(b, lane, wave(p.pixels, float64(lane+1)), wave(p.features, 1))
				}
				turn := func() (ours, theirs float64) {
					must(fmt.Fprintln(ask, dev.Lanes(), side))(b)
					must(fmt.Fscanln(answers, &theirs))(b)
					began := processorTime()
					check(b, p.Run())
					return (processorTime() - began).Seconds(), theirs
				}
				turn()
				var seconds, ratios []float64
				for b.Loop() {
					ours, theirs := turn()
					seconds, ratios = append(seconds, ours), append(ratios, theirs/ours)
				}
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(1e3*median(seconds)/float64(dev.Lanes()), "ms/image")
				b.ReportMetric(float64(p.list.FLOPs())*float64(dev.Lanes())/median(seconds)/1e9, "GFLOP/s")
				b.ReportMetric(median(ratios), "x-PyTorch")
				b.ReportMetric(float64(p.memory.Weights+p.memory.ArenaPerStream)/1e6, "MB")
			})
		}
	}
}
