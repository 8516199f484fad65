package runner

import (
	"encoding/json"
	"fmt"

	"github.com/dploda/dploda/dataset"
	"github.com/dploda/dploda/internal/config"
	"github.com/dploda/dploda/internal/crew"
	"github.com/dploda/dploda/internal/inputs"
)

// requireProof tells the cluster how workers prove that they hold this run's private images.
func (r *run) requireProof() error {
	verifier, ok := r.opts.Replica.(crew.Verifier)
	if !ok || r.Spec.Data.Public {
		return nil
	}
	folder, err := inputs.Folder(r.Spec.Data, r.opts.Data)
	if err != nil {
		return err
	}
	key := crew.ChallengeKey(r.identity.DataKey)
	challenge, err := json.Marshal(crew.Challenge{Config: string(r.Spec.Resolved()), Data: folder, Key: key})
	if err != nil {
		return err
	}
	verifier.RequireProof(challenge, challengeDigest(key, r.train, r.units, r.scored))
	return nil
}

// challengeDigest answers a challenge. It covers all images whose un-noised sums a worker gets to see.
func challengeDigest(key [32]byte, train dataset.Dataset, units *dataset.Units, scored *testSplit) [32]byte {
	digest := dataset.Sequence(key[:], train, units)
	if scored == nil {
		return digest
	}
	return dataset.Sequence(digest[:], scored.images, scored.units)
}

// heldImages are the images that a worker has read for one run.
type heldImages struct {
	key     [32]byte // the run's crew.ChallengeKey
	train   dataset.Dataset
	units   *dataset.Units
	scored  *testSplit // nil without score.test_images
	digests [][32]byte // under key; nil until a challenge asks for them
	matched bool       // they have the job's fingerprint
}

// Digests is for worker.Options.Digests. The images of an admission are kept for the job that follows.
func (w *WorkerTasks) Digests(challenge []byte, inquiry bool) ([][32]byte, error) {
	var c crew.Challenge
	if err := json.Unmarshal(challenge, &c); err != nil {
		return nil, fmt.Errorf("the challenge is damaged: %w", err)
	}
	if inquiry {
		w.inquiring.Lock()
		defer w.inquiring.Unlock()
		held, err := w.readChallenged(c)
		return held.digests, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	var err error
	switch {
	case w.held.key != c.Key || !w.held.matched: // images that were refused may have been corrected since
		w.tasks, w.held = nil, heldImages{} // before the next ones take their memory
		w.held, err = w.readChallenged(c)
	case w.held.digests == nil:
		w.held.digests = [][32]byte{challengeDigest(c.Key, w.held.train, w.held.units, w.held.scored)}
	}
	return w.held.digests, err
}

// readChallenged reads the images of a challenge.
func (w *WorkerTasks) readChallenged(c crew.Challenge) (heldImages, error) {
	spec, err := c.Spec()
	if err != nil {
		return heldImages{}, err
	}
	data, reader := spec.Data, inputs.Reader{Kept: KeptIn(w.KeepImages), Begun: true}
	folder, err := w.data.Relocate(c.Data, spec.Privacy.Domain, data.Public)
	if err != nil {
		return heldImages{}, err
	}
	held, err := readForWorker(reader, data, folder, c.Key)
	if err == nil {
		held.scored, err = openTestSplit(reader, spec, folder)
	}
	if err != nil {
		return heldImages{}, err
	}
	held.digests = [][32]byte{challengeDigest(c.Key, held.train, held.units, held.scored)}
	return held, nil
}

// holdImages leaves the images of a job in w.held, if they have its fingerprint.
func (w *WorkerTasks) holdImages(reader inputs.Reader, data config.Data, j crew.Job) (err error) {
	held, key := w.held, crew.ChallengeKey(j.DataKey)
	w.held, reader.Begun = heldImages{}, true
	if held.key != key || held.matched { // else its challenge has just read them
		if held, err = readForWorker(reader, data, j.Data, key); err != nil {
			return err
		}
	}
	got := dataset.Sequence(j.DataKey, held.train, held.units)
	held.matched = string(got[:]) == string(j.Fingerprint)
	if !held.matched {
		return fmt.Errorf("this worker's images or their units are not the coordinator's: every worker must read the same data, in files of the same names")
	}
	w.held = held
	return nil
}

func readForWorker(reader inputs.Reader, data config.Data, folder string, key [32]byte) (heldImages, error) {
	if folder != "" && inputs.Unread(folder) != nil {
		remedy := "mount or copy them, or say with --data where they are"
		if data.Public { // --data is for private ones
			remedy = "mount or copy them"
		}
		return heldImages{}, fmt.Errorf("this worker cannot read the data folder %s: every worker needs the same images; %s", folder, remedy)
	}
	train, err := reader.Train(data, folder)
	if err != nil {
		return heldImages{}, err
	}
	units, err := inputs.AdmittedUnits(data, folder, train)
	return heldImages{key: key, train: train, units: units}, err
}
