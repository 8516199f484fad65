package coordinator

import (
	"context"
	"encoding/binary"
	"fmt"
	"testing"
	"time"

	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/fleet/natsfleet"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/worker"
)

// vector learns nothing: it sums up, at the size of a real adapter.
type vector []int32

func (v vector) Apply(_ uint64, noised []int32) error {
	for i, n := range noised {
		v[i] += n
	}
	return nil
}

func (v vector) Parameters() []byte { b, _ := v.MarshalState(); return b }
func (v vector) MarshalState() ([]byte, error) {
	b := make([]byte, 4*len(v))
	for i, n := range v { // several times as fast as binary.Append
		binary.LittleEndian.PutUint32(b[4*i:], uint32(n))
	}
	return b, nil
}
func (v vector) UnmarshalState(b []byte) error {
	_, err := binary.Decode(b, binary.LittleEndian, []int32(v))
	return err
}

// computing is how long the workers of BenchmarkStep take. The noise is drawn meanwhile.
const computing = 50 * time.Millisecond

// sleeper computes for that long, and finds that every gradient is zero.
type sleeper struct{}

func (sleeper) SetParameters([]byte) error { return nil }
func (sleeper) Accumulate(_ context.Context, _ uint64, _ [32]byte, ids []uint32, sum []int32) error {
	time.Sleep(computing)
	sum[len(sum)-1] = int32(len(ids))
	return nil
}

// BenchmarkStep is what the protocol costs in a step of half a million
// coordinates, all of it on one machine: four entries of the ledger, a noised sum and
// its share of the checkpoints on the disk of the temporary directory; assignment, ring,
// sum and release over NATS. Its beyond-ms/op are a step's time without the workers'
// own.
func BenchmarkStep(b *testing.B) {
	for _, workers := range []int{1, 2, 3} {
		b.Run(fmt.Sprintf("workers=%d", workers), func(b *testing.B) { benchmarkStep(b, workers) })
	}
}

func benchmarkStep(b *testing.B, workers int) {
	const size, arithmetic = 500_000, "toy"
	x := newTrial(b, nil, 1, 1)
	server, err := bus.StartLocal(bus.Options{Run: "r"})
	if err != nil {
		b.Fatal(err)
	}
	defer server.Shutdown()
	crew, err := natsfleet.Open(natsfleet.Options{Server: server.Server, Run: x.id.ID, Kinds: []string{arithmetic}})
	if err != nil {
		b.Fatal(err)
	}
	defer crew.Close()
	for i := range workers {
		creds, err := server.AddWorker(fmt.Sprintf("w%d", i))
		if err != nil {
			b.Fatal(err)
		}
		o := worker.Options{Connection: worker.InProcess(server.Server, creds), Kind: arithmetic,
			NewTasks: func([]byte) (map[string]worker.Task, error) {
				return map[string]worker.Task{"finetune": sleeper{}}, nil
			}}
		go func() { _ = worker.Run(context.Background(), o) }() // until the crew is closed
	}
	m, err := plan.New(plan.Spec{Phase: "finetune", SampleRate: 0.01, Nominal: 4000, NoiseMultiplier: 1,
		ClipNorm: 1, Dim: size, Steps: b.N, Reserve: 3})
	if err != nil {
		b.Fatal(err)
	}
	x.dir, x.id.Phases = b.TempDir(), []plan.Mechanism{m}
	x.change = func(o *Options) { o.Fleet, o.MinWorkers = Only(crew), workers }
	x.every = 20
	c, err := x.open()
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close()
	b.ReportAllocs()
	b.ResetTimer()
	begin := time.Now()
	if err := c.Run(context.Background(), []Phase{{m, make(vector, size), 4000}}, nil); err != nil {
		b.Fatal(err)
	}
	beyond := time.Since(begin) - time.Duration(b.N)*computing
	b.ReportMetric(float64(beyond.Microseconds())/1e3/float64(b.N), "beyond-ms/op")
}
