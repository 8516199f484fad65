package coordinator

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/dp/noise"
	"github.com/dploda/dploda/dp/plan"
	"github.com/dploda/dploda/dp/sampler"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
)

// secrets supplies all of a run's values that must be unpredictable: the key of its coins and draws, nonces, charge ids
// and noise. In test mode they are functions of the seed, the phase and the step, and not of the run's id.
type secrets struct {
	key  [32]byte
	run  ledger.RunID // the id that the random draws depend on
	seed *uint64
}

func testSecrets(seed uint64) *secrets {
	s := &secrets{seed: &seed}
	s.key = s.predictable("run secret", "", 0)
	run := s.predictable("run id", "", 0)
	copy(s.run[:], run[:])
	return s
}

func (s *secrets) predictable(purpose, phase string, step uint64) [32]byte {
	b := []byte("dploda test mode 1\n" + purpose + "\n" + phase + "\n")
	b = binary.BigEndian.AppendUint64(b, *s.seed)
	return sha256.Sum256(binary.BigEndian.AppendUint64(b, step))
}

func (s *secrets) nonce(phase string, step uint64) (n ledger.Nonce) {
	if s.seed != nil {
		h := s.predictable("nonce", phase, step)
		copy(n[:], h[:])
		return n
	}
	rand.Read(n[:]) // never returns an error; it crashes the program instead
	return n
}

func (s *secrets) source(m plan.Mechanism, step uint64) *noise.Source {
	if s.seed != nil {
		return noise.NewPredictableTestSource(m, *s.seed, step)
	}
	return noise.NewSource(m)
}

func (s *secrets) plan(m plan.Mechanism, p ledger.Plan) sampler.Plan {
	return sampler.Plan{Run: s.run, Mechanism: m, Step: p.Step, Nonce: p.Nonce}
}

// Format prints no secret, whatever the verb.
func (s *secrets) Format(f fmt.State, _ rune) { fmt.Fprint(f, "coordinator.secrets(redacted)") }

func newChargeID() (id ledger.ChargeID) {
	rand.Read(id[:])
	return id
}

func keyFile(run ledger.RunID) string { return jobs.SecretPath(jobs.ID(run)) }

func keyPath(stateDir string, run ledger.RunID) string {
	return filepath.Join(stateDir, keyFile(run))
}

func randomKey() ([]byte, error) {
	b := make([]byte, 32)
	rand.Read(b)
	return b, nil
}

func writeKey(stateDir string, run ledger.RunID, key []byte) (*secrets, error) {
	s := &secrets{run: run, key: [32]byte(key)}
	path := keyPath(stateDir, run)
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err // removing an old key is safe, since no Plan has used it
	}
	sum := keyChecksum(s.key[:])
	stored := slices.Concat(s.key[:], sum[:])
	defer clear(stored)
	if err := disk.Create(path, stored, 0o600, "another process has made it"); err != nil {
		return nil, fmt.Errorf("the run's key %s cannot be written: %w", path, err)
	}
	return s, nil
}

// JointSecret returns a cluster's secret for a joint run. The leader makes it at the first call, when
// the run is proposed, because the other sites must learn its public key.
func (s *Store) JointSecret(ctx context.Context, run jobs.ID) ([32]byte, error) {
	b, err := s.Agree(ctx, jobs.SecretPath(run), randomKey)
	if err != nil {
		return [32]byte{}, err
	}
	defer clear(b)
	return [32]byte(b), nil
}

func readKey(stateDir string, run ledger.RunID) (*secrets, error) {
	path := keyPath(stateDir, run)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("the key of run %s is missing (%s): a run that was begun cannot continue without it", run, path)
	}
	if err != nil {
		return nil, err
	}
	defer clear(b)
	return parseKey(b, path, run)
}

// keyChecksum returns the checksum that follows a secret in its file. A damaged secret must not be used, since it would
// give an open Plan a second sample.
func keyChecksum(key []byte) [sha256.Size]byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte("dploda run secret checksum"))
	return [sha256.Size]byte(h.Sum(nil))
}

// parseKey reads a secret of 32 bytes and its checksum. It also accepts a secret without one: a cluster has the
// secret's hash in the raft log, and stored runs may have no checksum.
func parseKey(b []byte, path string, run ledger.RunID) (*secrets, error) {
	damaged := func(how string) error {
		return fmt.Errorf("the key of run %s is damaged (%s): %s; restore the file, or close the run with "+
			"'dploda ledger close %[1]s'", run, path, how)
	}
	if len(b) != 32 && len(b) != 32+sha256.Size {
		return nil, damaged("it has the wrong length")
	}
	key, sum := b[:32], b[32:]
	if [32]byte(key) == ([32]byte{}) { // everybody would know who is in each sample
		return nil, damaged("it holds zeroes alone, as after a power failure or once it was destroyed")
	}
	if want := keyChecksum(key); len(sum) > 0 && !hmac.Equal(sum, want[:]) {
		return nil, damaged("it does not match its checksum")
	}
	return &secrets{key: [32]byte(key), run: run}, nil
}

// destroyKey overwrites and removes the secret of a run that is over. Concurrent calls are safe.
func destroyKey(stateDir string, run ledger.RunID) error {
	path := keyPath(stateDir, run)
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	_, err = f.Write(make([]byte, 32+sha256.Size))
	err = errors.Join(err, f.Sync(), f.Close())
	if gone := os.Remove(path); !errors.Is(gone, fs.ErrNotExist) {
		err = errors.Join(err, gone)
	}
	if err != nil {
		return fmt.Errorf("the run's key %s cannot be destroyed: %w", path, err)
	}
	return disk.SyncFolder(stateDir)
}
