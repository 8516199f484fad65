//go:build unix

package main

import (
	"context"
	"syscall"
	"testing"

	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/simulation"
)

// BenchmarkHostOfAPass is a worker's processor time for one forward and backward pass of google/ddpm-cifar10-32, on a
// GPU that takes no time. A step has 2,048 examples with 4 copies.
func BenchmarkHostOfAPass(b *testing.B) {
	n := cifar()
	n.copies = 4
	net, err := (&testbed{made: map[string]*trained{}}).trained(n)
	if err != nil {
		b.Fatal(err)
	}
	dev, err := cuda.New(simulation.Machine{Cards: 1}.Driver(), cuda.Options{Precision: cuda.BFloat16, Lanes: 256})
	if err != nil {
		b.Fatal(err)
	}
	j, err := net.job(finetune, dev)
	if err != nil {
		b.Fatal(err)
	}
	spent := func() int64 {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return u.Utime.Nano() + u.Stime.Nano()
	}
	before := spent()
	for b.Loop() {
		if err := j.step(context.Background(), n.batch); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(spent()-before)/1e3/float64(b.N*n.batch*n.copies), "µs/pass")
}
