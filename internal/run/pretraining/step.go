package pretraining

import (
	"context"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/device"
	"github.com/dploda/dploda/internal/inputs/config"
)

// Step is a step of a pre-training on data, to be measured.
func Step(spec *config.PretrainSpec, data dataset.Dataset, dev device.Device, threads int) (*device.Workload, error) {
	p, err := newPretrainer(spec, data)
	if err != nil {
		return nil, err
	}
	if err := p.prepareDescent(spec.Train); err != nil {
		return nil, err
	}
	i := -1
	return &device.Workload{
		Images: spec.Train.Batch,
		Run: func(ctx context.Context) error {
			i++
			return p.differentiate(ctx, i)
		},
		Update: func() error { return p.descend(i) },
	}, p.compile(dev, threads)
}
