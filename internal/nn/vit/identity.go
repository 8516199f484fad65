package vit

import (
	"encoding/json"
	"fmt"
)

// settings are all that a model's two config files decide of its features, beyond what the names and
// shapes of its tensors fix. With the hash of the weights, they identify it.
type settings struct {
	Heads int              `json:"num_attention_heads"`
	Eps   float32          `json:"layer_norm_eps"`
	Mean  [colours]float32 `json:"image_mean"`
	Std   [colours]float32 `json:"image_std"`
}

func (m *Model) settings() settings {
	c := m.config
	return settings{c.Heads, c.Eps, [colours]float32(c.pixels.Mean), [colours]float32(c.pixels.Std)}
}

// Settings returns them as JSON, and "" for a nil model.
func (m *Model) Settings() string {
	if m == nil {
		return ""
	}
	text, _ := json.Marshal(m.settings()) // they were read from JSON
	return string(text)
}

// CheckSettings names the first setting that differs from those that a run recorded. It accepts any
// for "", since a stored run may have only the hash.
func (m *Model) CheckSettings(recorded string) error {
	if m == nil || recorded == "" {
		return nil
	}
	own, run := m.settings(), settings{}
	if err := json.Unmarshal([]byte(recorded), &run); err != nil {
		return fmt.Errorf("the run's record of its settings is damaged: %w", err)
	}
	for _, s := range []struct {
		file, key string
		own, run  any
	}{
		{ConfigFile, "num_attention_heads", own.Heads, run.Heads},
		{ConfigFile, "layer_norm_eps", own.Eps, run.Eps},
		{PreprocessorFile, "image_mean", own.Mean, run.Mean},
		{PreprocessorFile, "image_std", own.Std, run.Std},
	} {
		if s.own != s.run {
			return fmt.Errorf("%s in %s must be %v, not %v", s.key, s.file, s.run, s.own)
		}
	}
	return nil
}
