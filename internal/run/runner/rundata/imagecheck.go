package rundata

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/run/setup/preflight"
	"github.com/dploda/dploda/internal/run/statedir"
)

// ImageCheck reads the images of a job before it is queued.
type ImageCheck struct {
	Spec   *config.RunSpec
	Folder string // takes the place of the config's
	State  string // a coordinator's state folder, which caches the decoded images; "" elsewhere
	Begun  bool   // the job continues a run, to which the checks before the first charge do not apply
}

// Digest answers a crew.Challenge with this key, or refuses images that a new run would refuse.
func (c ImageCheck) Digest(key [32]byte) (digest [32]byte, _ error) {
	reader := CachingReader(c.State)
	reader.Begun = c.Begun
	data, err := Source{c.Spec, c.Folder, reader}.Open()
	if err == nil && !c.Begun {
		err = c.admit(data)
	}
	if err != nil {
		return digest, err
	}
	return data.Answer(key), nil
}

// admit makes the checks before the first charge.
func (c ImageCheck) admit(data *Data) (err error) {
	if !c.Spec.Data.Public {
		_, err = data.Preflight(c.Spec).Check()
	}
	if err != nil || c.State == "" {
		return err
	}
	return statedir.Others{State: c.State}.RefuseImages(func(key []byte) ([]tags.Tag, error) {
		return dataset.Likenesses(key, data.Sets()...)
	})
}

// Preflight returns the images as the checks before the first charge take them.
func (d *Data) Preflight(spec *config.RunSpec) preflight.Data {
	data := preflight.For(spec, d.Train.Images, d.Train.Units)
	if d.Scored != nil {
		data.Test, data.TestUnits = d.Scored.Images, d.Scored.Units
	}
	return data
}
