package dpsgd

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/cuda"
	"github.com/dploda/dploda/internal/device/cuda/simulation"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/draws"
	"github.com/dploda/dploda/internal/phase"
	"github.com/dploda/dploda/internal/phase/task"
)

// lanesInTurn is how many lanes the busiest of some simulated cards computes for the share of one of some workers.
// The clock is synctest's, which stands still while the host works.
func lanesInTurn(t *testing.T, cards, workers, batch int) (lanes int) {
	synctest.Test(t, func(t *testing.T) {
		var gpus []device.Device
		for range cards {
			gpu, err := cuda.New(simulation.Machine{Cards: 1, Lane: time.Second}.Driver(), cuda.Options{Precision: cuda.BFloat16, Lanes: 256})
			must(t, err)
			gpus = append(gpus, gpu)
		}
		b, shape := device.NewBuilder(), device.Shape{C: 8, H: 1, W: 1}
		y := b.Linear(b.Input("x", shape), b.Param("w", true, 8, 8), device.NoParam)
		loss := b.MSE(y, b.Input(task.TargetInput, shape), b.Input(task.WeightInput, device.Shape{C: 1, H: 1, W: 1}))
		b.Output(task.LossOutput, loss)
		list, err := b.Gradient(loss, device.PerExample)
		must(t, err)
		spec := &config.RunSpec{Data: config.Data{NominalSize: batch}, Finetune: config.Finetune{Batch: batch, Steps: 1, Copies: 1, Clip: 1}}
		m, err := Mechanism("finetune", spec, list.Trainable(), 1)
		must(t, err)
		images, err := dataset.NewMemory(1, 1, 1, []string{"a"}, make([]uint8, batch), make([]uint16, batch))
		must(t, err)
		w := &phase.Worker{Data: images, Units: dataset.EachImage(batch), Device: device.Join(gpus), Threads: 2}
		step, err := NewTask(spec, m, w, func() (*device.OpList, error) { return list, nil }, func(g *task.Gradient, _ *device.OpList) error {
			g.Feed = func(device.Stream, int, *draws.Draws, uint32, int, []uint8, int) error { return nil }
			return nil
		})
		must(t, err)
		defer step.Drop()
		step.Divide(workers)
		must(t, step.SetParameters(task.EncodeParameters(1, make([]float32, list.Trainable()))))
		ids := make([]uint32, batch/workers)
		for i := range ids {
			ids[i] = uint32(i)
		}
		began := time.Now()
		must(t, step.Accumulate(t.Context(), 0, [32]byte{}, ids, make([]int32, m.Dim+1)))
		lanes = int(time.Since(began) / time.Second)
	})
	return lanes
}

func TestEightGPUsShareABatch(t *testing.T) {
	for _, batch := range []int{512, 4096} {
		one, joined, apart := lanesInTurn(t, 1, 1, batch), lanesInTurn(t, 8, 1, batch), lanesInTurn(t, 1, 8, batch)
		if one < batch || one < 6*joined || one < 6*apart {
			t.Errorf("of a batch of %d one GPU computes %d lanes, one of a worker's eight %d, and one of eight workers %d", batch, one, joined, apart)
		}
	}
}
