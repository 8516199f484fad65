package runner

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"testing"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/device/cpu"
	"github.com/dploda/dploda/internal/network/bus"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/testkit/testtier"
	"github.com/dploda/dploda/pipeline/privacy"
	"github.com/dploda/dploda/worker"
)

// A sampledStep is what a worker was asked in one step, and what it answered.
type sampledStep struct {
	parameters []byte
	key        [32]byte
	ids        []uint32
	sum        []int32
}

// recordingTask keeps the steps of a task.
type recordingTask struct {
	worker.Task
	mu         sync.Mutex
	parameters []byte
	steps      []sampledStep
}

func (r *recordingTask) SetParameters(parameters []byte) error {
	r.parameters = slices.Clone(parameters)
	return r.Task.SetParameters(parameters)
}

func (r *recordingTask) Accumulate(ctx context.Context, step uint64, key [32]byte, ids []uint32, sum []int32) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	err := r.Task.Accumulate(ctx, step, key, ids, sum)
	r.steps[step] = sampledStep{r.parameters, key, slices.Clone(ids), slices.Clone(sum)}
	return err
}

func (r *recordingTask) recorded() []sampledStep {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.steps
}

// coordinate takes all steps with a real coordinator, real secrets and one worker.
func (s *subject) coordinate(t *testing.T, units population) (recorders []*recordingTask) {
	dev, id, log := cpu.New(), ledger.RunID{1}, slog.New(slog.DiscardHandler)
	tasks, learners := map[string]worker.Task{}, s.learners(t)
	var phases []coordinator.Phase
	for i, task := range s.tasks(t, units, dev, 1) {
		m := s.mechanisms[i]
		recorders = append(recorders, &recordingTask{Task: task(), steps: make([]sampledStep, m.Steps)})
		tasks[m.Phase], phases = recorders[i], append(phases, coordinator.Phase{Mechanism: m, Examples: len(units), Learner: learners[i]})
	}
	ctx, broken := context.WithCancelCause(t.Context())
	defer broken(nil)
	workers, err := crew.Start(ctx, crew.Options{Run: id, Kind: dev.Kind(), Job: []byte("{}"), Count: 1, Need: 1, Log: log,
		Goroutine: func(ctx context.Context, c *crew.Crew, credentials bus.Credentials, _ *choice.Device) error {
			return worker.Run(ctx, worker.Options{
				Connection: c.Connect(credentials), Kind: dev.Kind(), Logger: log,
				NewTasks: func([]byte) (map[string]worker.Task, error) { return tasks, nil },
			})
		}}, broken)
	must(t, err)
	defer workers.Close()
	budget, err := privacy.Budget(20, 1e-5, false)
	must(t, err)
	c, err := coordinator.Open(ctx, coordinator.Options{StateDir: t.TempDir(), Fleet: workers.Provide, Arithmetic: dev.Kind(), Run: coordinator.RunIdentity{
		ID: id, Public: true, Unit: ledger.UnitImage, Budget: budget, Phases: s.mechanisms, Tags: func([]byte) ([]tags.Tag, error) { return nil, nil },
	}})
	must(t, err)
	defer c.Close()
	must(t, c.Run(ctx, phases, nil))
	return recorders
}

// At q = 1/2 every step has a sample of its own, and sums that sample alone. Two independent samples
// of 72 units differ in fewer than 8 with probability 4e-13; a sample that is used twice differs in none.
func TestPhasesDrawANewSampleForEveryStep(t *testing.T) {
	t.Parallel()
	full := testtier.Full(t)
	eachMethod(t, func(t *testing.T, s *subject) {
		if !full && s.name != "guide" {
			return
		}
		units := slices.Repeat(s.populate(t, false), 6)
		for i, m := range s.mechanisms {
			var err error
			s.mechanisms[i], err = plan.New(plan.Spec{Phase: m.Phase, SampleRate: 0.5, Nominal: len(units), NoiseMultiplier: 5, ClipNorm: m.ClipNorm, Dim: m.GradientDim(), Steps: m.Steps})
			must(t, err)
		}
		samples := [][]uint32{nil, idsBelow(len(units))} // nor does a step take nobody or everybody
		for i, recorder := range s.coordinate(t, units) {
			for step, got := range recorder.recorded() {
				if slices.ContainsFunc(samples, func(other []uint32) bool { return symmetricDifference(got.ids, other) < 8 }) {
					t.Errorf("%s, step %d: the sample is not independent of the earlier ones", s.mechanisms[i].Phase, step)
				}
				samples = append(samples, got.ids)
				fresh, want := s.tasks(t, units, cpu.New(), 1)[i](), make([]int32, len(got.sum))
				must(t, fresh.SetParameters(got.parameters))
				must(t, fresh.Accumulate(t.Context(), uint64(step), got.key, got.ids, want))
				if !slices.Equal(got.sum, want) {
					t.Errorf("%s, step %d: the sum depends on earlier samples", s.mechanisms[i].Phase, step)
				}
			}
		}
	})
}

func symmetricDifference(a, b []uint32) int {
	union := slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
	return 2*len(union) - len(a) - len(b)
}

// The most units that a mechanism accepts, all alike, leave room for the noise in every step. They
// are summed in parts that cannot wrap.
func TestPhasesDoNotWrapAtTheirCapacity(t *testing.T) {
	t.Parallel()
	eachMethod(t, func(t *testing.T, s *subject) {
		s.addHeadroom()
		units := slices.Repeat(s.populate(t, false)[:1], s.mechanisms[s.own].MostExamples())
		tasks, learners := s.tasks(t, units, cpu.New(), 1), s.learners(t)
		for i, m := range s.mechanisms {
			for step := range m.Steps {
				r := release{Mechanism: m, index: i, step: step, parameters: learners[i].Parameters(), sum: make([]int32, m.Dim)}
				exact := make([]int64, m.Dim)
				for ids := range slices.Chunk(idsBelow(len(units)), int(math.MaxInt32/m.Delta)) {
					for j, v := range r.of(t, tasks, ids...) {
						r.sum[j], exact[j] = r.sum[j]+v, exact[j]+int64(v)
					}
				}
				if largest := max(slices.Max(exact), -slices.Min(exact)); largest+plan.NoiseTail*m.SigmaInt > math.MaxInt32 {
					t.Fatalf("%v: the sum of %d units reaches %d", r, len(units), largest)
				}
				must(t, learners[i].Apply(uint64(step), r.sum))
			}
		}
	})
}
