package salvage

import (
	"bytes"
	"encoding/json"
	"errors"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/jsonfile"
)

// Places are the absolute paths at which a run last found what it needs outside the state folder. Each is "" if the run
// has no such thing.
type Places struct {
	Run      string `json:"run"` // its folder
	Data     string `json:"data,omitempty"`
	Units    string `json:"units,omitempty"`
	Manifest string `json:"manifest,omitempty"`
	Cohort   string `json:"cohort,omitempty"`
	Base     string `json:"base,omitempty"` // or the name of a built-in one
	Encoder  string `json:"encoder,omitempty"`
	Features string `json:"features,omitempty"`
}

func placesPath(state string, run ledger.RunID) string {
	return filepath.Join(BackupFolder(state, run.String()), "places.json")
}

// Keep stores the places in a state folder.
func (p Places) Keep(state string, run ledger.RunID) error {
	content, _ := json.Marshal(p) // texts: never fails
	path := placesPath(state, run)
	if kept, _ := readSmall(path); bytes.Equal(kept, content) {
		return nil
	}
	return errors.Join(checkpoint.MakeDirectory(filepath.Dir(path)), checkpoint.WriteFile(path, content))
}

// ReadPlaces returns what Keep has stored, and zero if it has not.
func ReadPlaces(state string, run ledger.RunID) (p Places, _ error) {
	path := placesPath(state, run)
	content, err := readSmall(path)
	if content == nil || err != nil {
		return p, err
	}
	err = jsonfile.Decode(path, content, &p)
	return p, err
}
