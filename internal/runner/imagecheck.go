package runner

import (
	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/setup/preflight"
	"github.com/dploda/dploda/internal/statedir"
	"github.com/dploda/dploda/internal/storage/tags"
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
	data, reader := c.Spec.Data, cachingReader(c.State)
	reader.Begun = c.Begun
	train, err := reader.Train(data, c.Folder)
	if err != nil {
		return digest, err
	}
	units, err := reader.Units(data, c.Folder, train)
	if err != nil {
		return digest, err
	}
	scored, err := openTestSplit(reader, c.Spec, c.Folder)
	if err == nil && !c.Begun {
		err = c.admit(train, units, scored)
	}
	if err != nil {
		return digest, err
	}
	return challengeDigest(key, train, units, scored), nil
}

// admit makes the checks before the first charge.
func (c ImageCheck) admit(train dataset.Dataset, units *dataset.Units, scored *testSplit) (err error) {
	if !c.Spec.Data.Public {
		_, err = preflight.Data{Config: c.Spec.Data, Images: train, Units: units}.Check()
	}
	if err != nil || c.State == "" {
		return err
	}
	sets := []dataset.Dataset{train}
	if scored != nil {
		sets = append(sets, scored.images)
	}
	return statedir.Others{State: c.State}.RefuseImages(func(key []byte) ([]tags.Tag, error) { return dataset.Likenesses(key, sets...) })
}
