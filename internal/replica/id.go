package replica

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/system/disk"
)

const (
	idFile      = "replica"
	clusterFile = "cluster"
	idDigits    = 8
)

// ReadOrMakeID returns the id of the replica in dir: the name of its
// certificate and random digits, so that one whose disk was wiped does not pass
// for the one that had voted. A folder of another name is an error.
func ReadOrMakeID(dir, name string) (raft.ServerID, error) {
	path := filepath.Join(dir, idFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return makeID(dir, path, name)
	}
	if err != nil {
		return "", err
	}
	id, ok := strings.CutSuffix(string(b), "\n")
	if !ok || !validID(id) {
		return "", fmt.Errorf("%s is damaged: it does not hold the id of a replica; start this coordinator with a new --state and --join, and keep %s, whose ledger may be whole"+InMachineFolder, path, dir)
	}
	if stored := Name(raft.ServerID(id)); stored != name {
		return "", fmt.Errorf("the folder %s belongs to coordinator %s, and the certificate names %s: give each coordinator its own folder", dir, stored, name)
	}
	return raft.ServerID(id), nil
}

// HasID reports whether dir is a replica's of a cluster.
func HasID(dir string) bool { return disk.Exists(dir, idFile) }

// HasLog reports whether dir holds a replica's log, readable or not. An empty file is none: it
// was about to be made, or was lost.
func HasLog(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, logFile))
	return !errors.Is(err, fs.ErrNotExist) && (err != nil || info.Size() > 0)
}

// ForgetLost removes the id of a replica whose log is lost: it has forgotten its vote like
// one whose disk was wiped, and comes back like that.
func ForgetLost(dir string) error {
	if HasLog(dir) {
		return nil
	}
	if err := os.Remove(filepath.Join(dir, idFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// CheckCluster notes in dir which cluster the replica is of, or holds it against
// what is noted there: two clusters' logs have nothing to do with each other.
func CheckCluster(dir, cluster string) error {
	path := filepath.Join(dir, clusterFile)
	b, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if err := checkpoint.MakeDirectory(dir); err != nil {
			return err
		}
		return checkpoint.WriteFile(path, []byte(cluster+"\n"))
	case err != nil:
		return err
	case string(b) != cluster+"\n":
		return fmt.Errorf("the folder %s belongs to another cluster than the certificate: give this coordinator the certificate of that cluster, or a state folder of its own", dir)
	}
	return nil
}

func validID(id string) bool {
	i := strings.LastIndexByte(id, '-')
	if i < 1 || len(id)-i-1 != idDigits {
		return false
	}
	_, err := hex.DecodeString(id[i+1:])
	return err == nil
}

func makeID(dir, path, name string) (raft.ServerID, error) {
	var b [idDigits / 2]byte
	_, _ = rand.Read(b[:]) // never fails
	id := name + "-" + hex.EncodeToString(b[:])
	if err := checkpoint.MakeDirectory(dir); err != nil {
		return "", err
	}
	if err := checkpoint.WriteFile(path, []byte(id+"\n")); err != nil {
		return "", fmt.Errorf("the id of the replica cannot be kept: %w", err)
	}
	return raft.ServerID(id), nil
}
