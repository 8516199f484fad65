package main

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"runtime"
	"testing"

	"github.com/dploda/dploda/internal/device/bench"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/simulation"
)

// BenchmarkHostOfAPass is a worker's processor time for one forward and backward pass of google/ddpm-cifar10-32, on a
// GPU that takes no time. A step has 2,048 examples with 4 copies.
func BenchmarkHostOfAPass(b *testing.B) {
	n := cifar()
	n.copies = 4
	net, err := (&testbed{made: map[string]*trained{}}).trained(n)
	must(b, err)
	dev, err := cuda.New(simulation.Machine{Cards: 1}.Driver(), cuda.Options{Precision: cuda.BFloat16, Lanes: 256})
	must(b, err)
	j, err := net.job(finetune, dev)
	must(b, err)
	before := bench.ProcessTime()
	for b.Loop() {
		if err := j.step(context.Background(), n.batch); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(bench.ProcessTime()-before)/1e3/float64(b.N*n.batch*n.copies), "µs/pass")
}

// BenchmarkOnTheProcessor takes the works of the stage speed on $DPLODA_DEVICE or in float32, with adapters of rank 4 and one
// copy. It logs each network's config, for tools/bench_torch.py.
func BenchmarkOnTheProcessor(b *testing.B) {
	c, err := choice.Parse(cmp.Or(os.Getenv(choice.Variable), "cpu"))
	must(b, err)
	dev, err := c.Open()
	must(b, err)
	for _, n := range []net{general(), cifar()} {
		n.rank, n.copies = 4, 1
		for _, work := range n.works {
			b.Run(work+"/"+n.name, func(b *testing.B) {
				net, err := (&testbed{made: map[string]*trained{}}).trained(n)
				must(b, err)
				j, err := net.job(work, dev.Device)
				must(b, err)
				config, err := json.Marshal(n.config)
				must(b, err)
				b.Logf("%s", config)
				images := min(j.whole, runtime.GOMAXPROCS(0)*dev.Lanes())
				must(b, j.step(b.Context(), images)) // touches all memory
				before := bench.ProcessTime()
				for b.Loop() {
					must(b, j.step(b.Context(), images))
				}
				b.ReportMetric(float64(b.N*images)/b.Elapsed().Seconds(), "images/s")
				b.ReportMetric(float64(b.N*images)/(bench.ProcessTime()-before).Seconds(), "images/cpu-s")
				b.ReportMetric(j.runs*float64(j.list.FLOPs())/1e9, "GFLOP/image")
			})
		}
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
