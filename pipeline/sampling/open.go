package sampling

import (
	"runtime"
	"slices"

	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/model/adapter"
)

// Open reads a fine-tuned model, to draw from it in memory: Generator.Sample(ctx, n) returns the
// n images that [Sample] draws by default, which the run's share/ lacks. Settings, Key and Turn may be changed before; for one class alone Turn
// is its number. The images are released values, and cost no privacy.
func Open(files SharedFiles) (*Generator, error) {
	m, err := openShared(files)
	if err != nil {
		return nil, err
	}
	key, err := m.key(new(config.FurtherSeed))
	if err != nil {
		return nil, err
	}
	g := &Generator{
		Base: m.base, Adapter: m.adapter, Classes: m.Classes, Turn: slices.Collect(sampler.Range(0, len(m.Classes))),
		Settings: m.Sample, Key: key, Threads: runtime.NumCPU(), Device: deviceFor(m.adapter), opened: m.linked,
	}
	if m.linked.Turn != nil {
		g.Turn = m.linked.Turn
	}
	return g, nil
}

// deviceFor is what gives the bytes of an adapter's run again, where this process has it. A base
// alone, with a nil adapter, names no kind.
func deviceFor(a *adapter.Adapter) device.Device {
	var named string
	if a != nil {
		named = a.Device
	}
	return choice.For(choice.Process().Drawing(named)).Device
}
