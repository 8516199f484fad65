package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/internal/format/bases"
	"github.com/dploda/dploda/internal/inputs/config"
	"github.com/dploda/dploda/internal/replica/blobs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

// baseStore keeps the public models that jobs name by their hashes. Their pieces are replicated, and
// each coordinator assembles the folders that it needs.
type baseStore struct {
	*member
	dir      stateFolder
	obstacle *obstacle
}

// PutBlob implements api.Cluster.
func (s *baseStore) PutBlob(ctx context.Context, b []byte) error {
	return s.redirect(s.store.PutPublic(ctx, b))
}

// HoldBlobs implements api.Cluster.
func (s *baseStore) HoldBlobs(ctx context.Context, hashes [][32]byte) ([]int, error) {
	missing, err := s.store.HoldPublic(ctx, hashes)
	return missing, s.redirect(err)
}

// Blob implements api.Cluster.
func (s *baseStore) Blob(ctx context.Context, hash [32]byte) ([]byte, error) {
	return s.store.FetchPublic(ctx, hash)
}

// redirect sends a client on that has asked a follower.
func (s *baseStore) redirect(err error) error {
	if errors.Is(err, coordinator.ErrDeposed) && !s.leads() {
		return s.notLeader()
	}
	return err
}

// replicaOrigin is the coordinators' disks as a bases.Origin.
type replicaOrigin struct{ store *coordinator.Store }

func (r replicaOrigin) Manifest(ctx context.Context, base bases.Hash) ([]byte, error) {
	return r.store.FetchPublic(ctx, base)
}

func (r replicaOrigin) Piece(ctx context.Context, _ bases.Hash, _ int, hash bases.Hash) ([]byte, error) {
	return r.store.FetchPublic(ctx, hash)
}

func (s *baseStore) cache() *bases.Cache {
	return &bases.Cache{Dir: s.dir.path("base-folders"), Note: func(text string) { s.log.Info("base", "text", text) }}
}

// folder returns the folder of a base, and waits for pieces that no replica in reach has. A name that
// is no hash is returned as it is.
func (s *baseStore) folder(ctx context.Context, name string) (string, error) {
	hash, named, err := bases.ParseName(name)
	if !named {
		return name, nil
	}
	if err != nil {
		return "", err
	}
	for missed := false; ; missed = true {
		folder, err := s.cache().Folder(ctx, hash, replicaOrigin{s.store})
		if err == nil || !errors.Is(err, blobs.ErrNotFound) {
			if missed {
				s.obstacle.clear()
			}
			return folder, err
		}
		s.obstacle.set(fmt.Sprintf("coordinator %s finds the job's base on no replica in reach: %s",
			s.id.Name, sentence(err)))
		if err := clock.Sleep(ctx, tryAgain); err != nil {
			return "", err
		}
	}
}

// manifest fetches the list of a base's files.
func (s *baseStore) manifest(ctx context.Context, base bases.Hash) (m bases.Manifest, err error) {
	text, err := s.store.FetchPublic(ctx, base)
	if err != nil {
		return m, err
	}
	return bases.Parse(text)
}

// sweep removes the bases that no job needs. A complete run keeps its pieces, since it may be sampled from.
// If a manifest is out of reach, nothing is removed.
func (s *baseStore) sweep(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, tryAgain) // jobs wait
	defer cancel()
	pieces := map[[32]byte]bool{}
	wanted := map[bases.Hash]bool{} // as assembled folders
	for _, j := range s.store.Jobs().Jobs {
		for _, hash := range basesOf(j) {
			complete := j.State == jobs.Completed
			if complete && (j.Kind != jobs.Run || pieces[hash]) || wanted[hash] {
				continue
			}
			m, err := s.manifest(ctx, hash)
			if complete && errors.Is(err, blobs.ErrNotFound) { // a stored cluster may lack it
				continue
			}
			if err != nil {
				return fmt.Errorf("base %s of job %s: %w", hash.Name(), j.Job.Short(), err)
			}
			wanted[hash] = !complete
			pieces[hash] = true
			for _, h := range m.Pieces() {
				pieces[h] = true
			}
		}
	}
	return errors.Join(
		s.store.KeepPublic(func(hash [32]byte) bool { return pieces[hash] }),
		s.cache().Keep(func(base bases.Hash) bool { return wanted[base] }))
}

// basesOf returns the models that a job names by their hashes: base, encoder and released files, or the
// base that a pre-training begins from.
func basesOf(j jobs.Job) (hashes []bases.Hash) {
	var names []string
	if j.Kind.PostProcesses() {
		if spec, err := config.ParseSampleJob(j.Config); err == nil {
			names = []string{spec.Share, spec.Base, spec.Encoder}
		}
	} else if j.Kind == jobs.Pretrain {
		if spec, err := pretrainSpec(j); err == nil {
			names = []string{spec.Start}
		}
	} else if spec, err := runSpec(j); err == nil {
		names = []string{spec.Base, spec.Encoder()}
	}
	for _, name := range names {
		if hash, named, err := bases.ParseName(name); named && err == nil {
			hashes = append(hashes, hash)
		}
	}
	return hashes
}
