package tasks

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/dploda/dploda/internal/data/cache"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/inputs"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/method/stored"
	"github.com/dploda/dploda/internal/run/crew"
	"github.com/dploda/dploda/internal/run/runner/rundata"
)

// heldImages are the images that a worker has read for one run.
type heldImages struct {
	*rundata.Data
	key      [32]byte // the run's crew.ChallengeKey
	digest   [32]byte // of the images under key; zero until a challenge asks for it
	recalled bool     // they were found by the worker's own inventory
	matched  bool     // they have the job's fingerprint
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
		if err == nil { // an inquiry is about a new job, which may skip no file
			err = held.Unusable
		}
		return held.digest, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	var err error
	switch {
	case w.held.key != c.Key || !w.held.matched: // images that were refused may have been corrected since
		w.tasks, w.held = nil, heldImages{} // free them before the next ones are read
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
	held, err := read(workerSource(spec, folder, w.KeepImages), c.Key)
	if err != nil {
		return heldImages{}, err
	}
	held.digest = held.Answer(c.Key)
	return held, nil
}

// holdImages reads the images of a job, unless they were just read for its challenge, and keeps them if they are the
// same as the coordinator's. Their order must match too, since a step's assignment names units by their indices.
func (w *Provider) holdImages(source rundata.Source, j crew.Job) (_ *rundata.Data, err error) {
	held, key := w.held, crew.ChallengeKey(j.DataKey)
	w.held = heldImages{}
	if held.key != key || held.matched {
		if held, err = read(source, key); err != nil {
			return nil, err
		}
	}
	differing := func() string {
		switch {
		case !bytes.Equal(held.Train.Sequence(j.DataKey), j.Fingerprint):
			return "images"
		case !bytes.Equal(held.Scored.Sequence(j.DataKey), j.TestFingerprint):
			return "test images"
		}
		return ""
	}
	which := differing()
	if which != "" && (j.Added != nil || j.TestAdded != nil) {
		held = heldImages{Data: held.Without(j.Added, j.TestAdded), key: key}
		which = differing()
	}
	if which != "" {
		return nil, cmp.Or(held.Unusable, fmt.Errorf("this worker's %s or their units are not the coordinator's: "+
			"every worker must read the same data, in files of the same names", which))
	}
	if !held.recalled {
		remember(source, key, held.Data)
	}
	held.matched = true
	w.held = held
	return held.Data, nil
}

// inventoryFile is where a worker keeps which images are a run's, so that it finds them in a grown folder after a restart.
func inventoryFile(s rundata.Source, key [32]byte) cache.File {
	return cache.At(s.Reader.Kept.Folder, s.Reader.Kept.Room, string(key[:]), ".inventory")
}

func remember(s rundata.Source, key [32]byte, data *rundata.Data) {
	if file := inventoryFile(s, key); file.Path != "" {
		id := data.Describe(key[:])
		id.DataKey = nil               // without it, the file tells nothing of the images but their number
		content, _ := json.Marshal(id) // bytes: never fails
		file.Store(content)
	}
}

// recall returns the images that remember was given, or nil.
func recall(s rundata.Source, key [32]byte, now *rundata.Data) *rundata.Data {
	var id rundir.Identity
	if json.Unmarshal(inventoryFile(s, key).Load(), &id) != nil {
		return nil
	}
	id.DataKey = key[:]
	return now.AsBegun(&id)
}

// workerSource reads images without the checks of a new run, which are the coordinator's.
func workerSource(spec *config.RunSpec, folder, cache string) rundata.Source {
	return rundata.Source{Spec: spec, Folder: folder, Reader: inputs.Reader{Kept: rundata.KeptIn(cache), Begun: true, Remedy: stored.MisreadRemedy}}
}

// read opens a run's images, without those that the folder has gained since this worker last held them.
func read(s rundata.Source, key [32]byte) (heldImages, error) {
	if s.Folder != "" && inputs.Unread(s.Folder) != nil {
		remedy := "mount or copy them, or say with --data where they are"
		if s.Spec.Data.Public { // a worker's --data is only for private images
			remedy = "mount or copy them"
		}
		return heldImages{}, fmt.Errorf("this worker cannot read the data folder %s: "+
			"every worker needs the same images; %s", s.Folder, remedy)
	}
	data, err := s.Open()
	if err != nil {
		return heldImages{}, err
	}
	begun := recall(s, key, data)
	return heldImages{Data: cmp.Or(begun, data), key: key, recalled: begun != nil}, nil
}
