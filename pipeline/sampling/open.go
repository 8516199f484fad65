package sampling

import (
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/device/choice"
	"github.com/dploda/dploda/model/adapter"
)

// Open reads a fine-tuned model, to draw from it in memory: Generator.Sample(ctx, n) returns the
// first n images of its run. Settings, Key and Turn may be changed before; for one class alone Turn
// is its number. The images are released values, and cost no privacy.
func Open(files SharedFiles) (*Generator, error) {
	m, err := openShared(files)
	if err != nil {
		return nil, err
	}
	dev := deviceFor(m.adapter)
	s, err := m.plan(SampleOptions{}, dev)
	if err != nil {
		return nil, err
	}
	return m.generator(s, dev, 0)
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
