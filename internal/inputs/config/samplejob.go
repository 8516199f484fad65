package config

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/dploda/dploda/internal/format/jsonfile"
)

// SampleJob is the config of a cluster's job that samples from a finished run, or trains its
// classifier again. Its options are the flags of `sample` and `retrain`; what it leaves out is as in the run.
type SampleJob struct {
	// Either Job is the whole id of a complete job, or the other three are the hashes of uploaded files.
	Job     string `json:"job,omitempty"`
	Share   string `json:"share,omitempty"`
	Base    string `json:"base,omitempty"`
	Encoder string `json:"encoder,omitempty"`

	Kind string `json:"kind,omitempty"` // of device, which all workers must offer

	Images      *int           `json:"n,omitempty"`
	Classes     []string       `json:"classes,omitempty"`
	Proportions string         `json:"proportions,omitempty"`
	Counts      map[string]int `json:"counts,omitempty"`
	Where       []string       `json:"where,omitempty"`
	Sampler     string         `json:"sampler,omitempty"`
	Steps       *int           `json:"steps,omitempty"`
	Guidance    *float64       `json:"guidance,omitempty"`
	Eta         *float64       `json:"eta,omitempty"`
	Seed        *uint64        `json:"seed,omitempty"`
	Formats     []string       `json:"format,omitempty"`
	Epochs      int            `json:"epochs,omitempty"`

	// Own is only in a request. A queued job draws the run's own images if it has no Seed.
	Own bool `json:"own,omitempty"`
}

// FurtherSeed is the default seed of images that are drawn after a run. It lies above the seeds that people choose.
const FurtherSeed uint64 = 1 << 32

// SampleSeed returns the seed of a sampling, which is nil for the run's own images.
func SampleSeed(given *uint64, own bool) (*uint64, error) {
	switch {
	case own && given != nil:
		return nil, errors.New("the run's own images have no seed: ask for those or give a seed, not both")
	case own || given != nil:
		return given, nil
	}
	return new(FurtherSeed), nil
}

// MostRetrainEpochs is the limit of evaluate.epochs.
const MostRetrainEpochs = 10_000

// ParseSampleJob reads the JSON. Most options can only be checked against the model.
func ParseSampleJob(text string) (*SampleJob, error) {
	j := new(SampleJob)
	switch err := jsonfile.DecodeStrict([]byte(text), j); {
	case err != nil:
		return nil, fmt.Errorf("the config of a sampling or retraining is a JSON object: %w", err)
	case (j.Job == "") == (j.Share == ""):
		return nil, errors.New(`the config must name either a complete "job" or an uploaded "share"`)
	case j.Job != "" && j.Base+j.Encoder != "":
		return nil, errors.New(`a "job" brings its own base and encoder`)
	case j.Epochs < 0 || j.Epochs > MostRetrainEpochs:
		return nil, fmt.Errorf("epochs must be 1 to %d, not %d", MostRetrainEpochs, j.Epochs)
	}
	return j, nil
}

// Resolved returns the canonical text and its hash.
func (j *SampleJob) Resolved() (text, hash string, _ error) {
	content, err := json.Marshal(j)
	return string(content), fmt.Sprintf("%x", sha256.Sum256(content)), err
}
