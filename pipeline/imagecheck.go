package pipeline

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/storage/tags"
	"github.com/dploda/dploda/pipeline/inputs"
	"github.com/dploda/dploda/pipeline/internal/preflight"
	"github.com/dploda/dploda/pipeline/statedir"
)

// ImageCheck reads the images of a job before it is queued.
type ImageCheck struct {
	Data   config.Data
	Folder string // takes the place of the config's
	State  string // a coordinator's state folder, which caches the decoded images; "" elsewhere
	Begun  bool   // the job continues a run, to which the checks before the first charge do not apply
}

// Digest answers a crew.Challenge with this key, or refuses images that a new run would refuse.
func (c ImageCheck) Digest(key [32]byte) (digest [32]byte, _ error) {
	train, err := cachingReader(c.State).Train(c.Data, c.Folder)
	if err != nil {
		return digest, err
	}
	group := c.admit
	if c.Begun {
		group = inputs.Units
	}
	units, err := group(c.Data, c.Folder, train)
	if err != nil {
		return digest, err
	}
	return dataset.Sequence(key[:], train, units), nil
}

// admit is inputs.Units with the checks before the first charge.
func (c ImageCheck) admit(data config.Data, folder string, train dataset.Dataset) (*dataset.Units, error) {
	units, err := inputs.AdmittedUnits(data, folder, train)
	if err == nil && !data.Public {
		_, err = preflight.Data{Config: data, Images: train, Units: units}.Check()
	}
	if err == nil && c.State != "" {
		err = statedir.Others{State: c.State}.RefuseImages(func(key []byte) ([]tags.Tag, error) { return dataset.Likenesses(key, train) })
	}
	return units, err
}
