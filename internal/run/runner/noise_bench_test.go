package runner

import (
	"testing"
	"time"

	"github.com/dploda/dploda/dp/noise"
	"github.com/dploda/dploda/internal/command/audit/specimen"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/run/runplan"
)

// BenchmarkNoiseOfAStep reports what exact noise for half a million coordinates
// costs beside one fine-tuning step of the demo, both on one thread. The demo's
// network is the smallest that anybody would train: elsewhere the share is
// smaller. In a run the noise is drawn while the workers compute.
func BenchmarkNoiseOfAStep(b *testing.B) {
	spec, err := specimen.Spec()
	if err != nil {
		b.Fatal(err)
	}
	r, err := runplan.Resolve(spec)
	if err != nil {
		b.Fatal(err)
	}
	g, learner, err := r.StartTraining(r.PublicWorker(drawn.Shapes(1, spec.Finetune.Batch), choice.Current(), 1))
	if err != nil {
		b.Fatal(err)
	}
	if err := g.SetParameters(learner.Parameters()); err != nil {
		b.Fatal(err)
	}
	ids := make([]uint32, spec.Finetune.Batch)
	for i := range ids {
		ids[i] = uint32(i)
	}
	sum := make([]int32, r.Training().Dim+1)
	m := r.Training()
	m.Dim = 500_000
	var step, draw time.Duration
	for b.Loop() {
		begin := time.Now()
		if err := g.Accumulate(b.Context(), 0, [32]byte{}, ids, sum); err != nil {
			b.Fatal(err)
		}
		step += time.Since(begin)
		begin = time.Now()
		source := noise.NewSource(m)
		source.Prepare(1)
		draw += time.Since(begin)
		source.Wipe()
	}
	b.ReportMetric(float64(draw.Milliseconds())/float64(b.N), "ms-noise")
	b.ReportMetric(float64(step.Milliseconds())/float64(b.N), "ms-step")
	b.ReportMetric(100*draw.Seconds()/step.Seconds(), "%-of-step")
}
