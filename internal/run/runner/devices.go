package runner

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/fleet"
	"github.com/dploda/dploda/internal/phase/parts"
)

// devices is the content of share/devices-STAGE.json. A stage writes that file only if it was computed on other device
// types than the run began on. The privacy statement lists the device types of the private phases.
type devices struct {
	Format   int                       `json:"format"`
	Sample   map[string]map[string]int `json:"sample"` // images, by set and kind
	Evaluate []string                  `json:"evaluate"`
}

func devicesFile(stage string) string { return "devices-" + stage + ".json" }

// recordDevices applies change to the current stage's devices file. It writes nothing if kinds is just the run's own
// device type.
func (d *dispatcher) recordDevices(kinds []string, change func(*devices)) error {
	if len(kinds) == 0 || len(kinds) == 1 && slices.Equal(kinds, d.workers.home) {
		return nil
	}
	file := "share/" + devicesFile(d.partial.Stage)
	record := devices{Format: 1, Sample: map[string]map[string]int{}, Evaluate: []string{}}
	if err := d.folder.ReadJSON(file, &record); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	change(&record)
	return d.folder.WriteJSON(file, record)
}

// recordSampling records which device types drew a complete set of images.
func (d *dispatcher) recordSampling(what string, set *parts.Images) error {
	drawn := set.Kinds()
	return d.recordDevices(slices.Sorted(maps.Keys(drawn)), func(record *devices) { record.Sample[what] = drawn })
}

// evaluators wraps the workers of an evaluation, and stores their device types with its partial results.
type evaluators struct {
	fleet.Measured
	stage *dispatcher

	mu    sync.Mutex
	kinds []string
}

const evaluatorsValue = "kinds"

func (d *dispatcher) newEvaluators(ctx context.Context, workers fleet.Measured) (*evaluators, error) {
	saved, err := d.partial.Load(ctx, evaluatorsValue)
	e := &evaluators{Measured: workers, stage: d, kinds: ledger.KindsOf(string(saved))}
	return e, errors.Join(err, e.record())
}

// Work implements fleet.Fleet.
func (e *evaluators) Work(ctx context.Context, phase string, body []byte) ([]byte, error) {
	result, err := e.Do(ctx, fleet.Piece{Phase: phase, Body: body})
	if err != nil {
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if slices.Contains(e.kinds, result.Kind) {
		return result.Body, nil
	}
	e.kinds = append(e.kinds, result.Kind)
	err = e.stage.partial.Save(ctx, evaluatorsValue, []byte(ledger.Arithmetic(e.kinds)))
	return result.Body, errors.Join(err, e.record())
}

func (e *evaluators) record() error {
	return e.stage.recordDevices(e.kinds, func(record *devices) {
		record.Evaluate = slices.Sorted(slices.Values(ledger.AddKinds(record.Evaluate, e.kinds...)))
	})
}
