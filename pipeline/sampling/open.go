package sampling

import "github.com/dploda/dploda/internal/device/choice"

// Open reads a fine-tuned model, to draw from it in memory: Generator.Sample(ctx, n) returns the
// first n images of its run. Settings, Key and Turn may be changed before; for one class alone Turn
// is its number. The images are released values, and cost no privacy.
func Open(files SharedFiles) (*Generator, error) {
	m, err := openShared(files)
	if err != nil {
		return nil, err
	}
	dev := choice.For(choice.Process().Drawing(m.adapter.Device)).Device
	s, err := m.plan(SampleOptions{}, dev)
	if err != nil {
		return nil, err
	}
	return m.generator(s, dev, 0)
}
