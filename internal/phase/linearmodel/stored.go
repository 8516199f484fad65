package linearmodel

import (
	"encoding/json"

	"github.com/dploda/dploda/internal/phase/sampler"
)

var firstContainer = sampler.Container{Kind: container.Kind, Version: "1"}

// decodeFirst reads a file of version 1. Of the keys on how files are read, it has only data.transform.
func decodeFirst(file []byte) (*Model, error) {
	var first struct {
		Settings
		Transform json.RawMessage `json:"transform"`
	}
	return decode(firstContainer, file, &first, func() (Settings, error) {
		reading, err := json.Marshal(map[string]json.RawMessage{"transform": first.Transform})
		if err != nil {
			return Settings{}, err
		}
		err = json.Unmarshal(reading, &first.Reading)
		return first.Settings, err
	})
}
