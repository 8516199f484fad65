package runplan

import (
	"cmp"
	"fmt"

	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/nn/vit"
	"github.com/dploda/dploda/internal/system/disk"
)

// EncoderFolder is where this machine has the run's encoder, "" if the run has none.
func EncoderFolder(spec *config.RunSpec) string {
	if spec.Encoder() == "" {
		return ""
	}
	return cmp.Or(spec.EncoderFolder, disk.Find(spec.Encoder(), spec.Data.Beside))
}

// loadEncoder returns nil for a run without one.
func loadEncoder(spec *config.RunSpec) (*vit.Model, error) {
	folder := EncoderFolder(spec)
	if folder == "" {
		return nil, nil
	}
	m, err := vit.Load(folder)
	if err != nil {
		return nil, fmt.Errorf("encoder %s: %w", spec.Encoder(), err)
	}
	m.Int8 = spec.Guide != nil && spec.Guide.FastEncoding || spec.Direct.IsLinear()
	return m, nil
}

// EncoderHash is "" for a run without an encoder.
func (r *Plan) EncoderHash() string {
	if r.Encoder == nil {
		return ""
	}
	return r.Encoder.Hash
}
