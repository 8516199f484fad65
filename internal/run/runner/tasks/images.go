package tasks

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/rundata"
)

// heldImages are the images that a worker has read for one run.
type heldImages struct {
	rundata.Data
	key     [32]byte // the run's crew.ChallengeKey
	digest  [32]byte // under key; zero until a challenge asks for it
	matched bool     // they have the job's fingerprint
}

// Digest answers a challenge, for worker.Options.Digest. It keeps the images of an admission for the job that
// follows.
func (w *Provider) Digest(challenge []byte, inquiry bool) ([32]byte, error) {
	var c crew.Challenge
	if err := json.Unmarshal(challenge, &c); err != nil {
		return [32]byte{}, fmt.Errorf("the challenge is damaged: %w", err)
	}
	if inquiry {
		w.inquiring.Lock()
		defer w.inquiring.Unlock()
		held, err := w.readChallenged(c)
		return held.digest, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	var err error
	switch {
	case w.held.key != c.Key || !w.held.matched: // images that were refused may have been corrected since
		w.tasks, w.held = nil, heldImages{} // before the next ones take their memory
		w.held, err = w.readChallenged(c)
	case w.held.digest == [32]byte{}:
		w.held.digest = w.held.Answer(c.Key)
	}
	return w.held.digest, err
}

// readChallenged reads the images of a challenge.
func (w *Provider) readChallenged(c crew.Challenge) (heldImages, error) {
	spec, err := c.Spec()
	if err != nil {
		return heldImages{}, err
	}
	folder, err := w.data.Relocate(c.Data, spec.Privacy.Domain, spec.Data.Public)
	if err != nil {
		return heldImages{}, err
	}
	source := workerSource(spec, folder, w.KeepImages)
	held, err := readTraining(source, c.Key)
	if err == nil {
		held.Scored, err = source.OpenScored()
	}
	if err != nil {
		return heldImages{}, err
	}
	held.digest = held.Answer(c.Key)
	return held, nil
}

// holdImages reads the images of a job, unless its challenge just has, and keeps them if they are the
// coordinator's. The order counts: the shares of a step are numbers of units.
func (w *Provider) holdImages(source rundata.Source, j crew.Job) (_ *rundata.Data, err error) {
	held, key := w.held, crew.ChallengeKey(j.DataKey)
	w.held = heldImages{}
	if held.key != key || held.matched {
		if held, err = readTraining(source, key); err != nil {
			return nil, err
		}
	}
	const differ = "this worker's %s or their units are not the coordinator's: " +
		"every worker must read the same data, in files of the same names"
	var unread error
	held.Scored, unread = source.OpenScored()
	same := func(s *rundata.Set, fingerprint []byte) bool { return bytes.Equal(s.Sequence(j.DataKey), fingerprint) }
	grown := j.Added != nil || j.TestAdded != nil
	if grown && !(same(&held.Train, j.Fingerprint) && same(held.Scored, j.TestFingerprint)) { // its copy may not have grown
		whole := held.Data
		held = heldImages{Data: *whole.Without(j.Added, j.TestAdded), key: key}
	}
	switch {
	case !same(&held.Train, j.Fingerprint):
		return nil, fmt.Errorf(differ, "images")
	case unread != nil:
		return nil, unread
	case !same(held.Scored, j.TestFingerprint):
		return nil, fmt.Errorf(differ, "test images")
	}
	held.matched = true
	w.held = held
	return &held.Data, nil
}

// workerSource reads images without the checks of a new run, which are the coordinator's.
func workerSource(spec *config.RunSpec, folder, cache string) rundata.Source {
	return rundata.Source{Spec: spec, Folder: folder, Reader: inputs.Reader{Kept: rundata.KeptIn(cache), Begun: true, Remedy: stored.MisreadRemedy}}
}

func readTraining(s rundata.Source, key [32]byte) (heldImages, error) {
	if s.Folder != "" && inputs.Unread(s.Folder) != nil {
		remedy := "mount or copy them, or say with --data where they are"
		if s.Spec.Data.Public { // --data is for private ones
			remedy = "mount or copy them"
		}
		return heldImages{}, fmt.Errorf("this worker cannot read the data folder %s: "+
			"every worker needs the same images; %s", s.Folder, remedy)
	}
	images, err := s.Reader.Train(s.Spec.Data, s.Folder)
	if err != nil {
		return heldImages{}, err
	}
	units, err := s.Reader.Units(s.Spec.Data, s.Folder, images)
	return heldImages{key: key, Data: rundata.Data{Train: rundata.Set{Images: images, Units: units}}}, err
}
