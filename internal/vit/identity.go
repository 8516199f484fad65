package vit

import "fmt"

// Settings are all that a model's two config files decide of its features, beyond what the names and
// shapes of its tensors fix. With the hash of the weights, they identify it.
type Settings struct {
	Heads int              `json:"num_attention_heads"`
	Eps   float32          `json:"layer_norm_eps"`
	Mean  [colours]float32 `json:"image_mean"`
	Std   [colours]float32 `json:"image_std"`
}

// Settings are zero for a nil model.
func (m *Model) Settings() Settings {
	if m == nil {
		return Settings{}
	}
	c := m.config
	return Settings{c.Heads, c.Eps, [colours]float32(c.pixels.Mean), [colours]float32(c.pixels.Std)}
}

// CheckSettings names the first setting that differs from a run's. Zero settings accept any, since
// releases up to 2e45fd8 recorded only the hash.
func (m *Model) CheckSettings(run Settings) error {
	own := m.Settings()
	for _, s := range []struct {
		file, key string
		own, run  any
	}{
		{ConfigFile, "num_attention_heads", own.Heads, run.Heads},
		{ConfigFile, "layer_norm_eps", own.Eps, run.Eps},
		{PreprocessorFile, "image_mean", own.Mean, run.Mean},
		{PreprocessorFile, "image_std", own.Std, run.Std},
	} {
		if s.own != s.run && run != (Settings{}) {
			return fmt.Errorf("%s in %s must be %v, not %v", s.key, s.file, s.run, s.own)
		}
	}
	return nil
}
