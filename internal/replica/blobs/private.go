package blobs

import (
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/checkpoint"
)

// PutPrivate writes a file that nobody but the coordinators may read, in place of
// an earlier one, and returns once a quorum has it on disk.
func (n *Node) PutPrivate(ctx context.Context, term uint64, path string, b []byte) error {
	if err := validPath(path); err != nil {
		return err
	}
	n.ordering.Lock() // the others must get changes in this replica's order
	n.sequence++
	q := request{method: http.MethodPost, url: privateURL, path: path, body: b, term: term, sequence: n.sequence}
	if err := n.fence.doInOrder(term, n.name(), q.sequence, func() error { return n.writePrivate(path, b) }); err != nil {
		n.ordering.Unlock()
		return err
	}
	quorum := n.spread(q)
	n.ordering.Unlock()
	return quorum(ctx)
}

// FetchPrivate returns a private file of this replica, or of another that has
// it, and keeps it. Unless hash is zero, it is the file with this SHA-256 hash.
func (n *Node) FetchPrivate(ctx context.Context, path string, hash [32]byte) ([]byte, error) {
	if err := validPath(path); err != nil {
		return nil, err
	}
	check := func(b []byte) error {
		if hash != [32]byte{} && sha256.Sum256(b) != hash {
			return errors.New("it has another file of this name")
		}
		return nil
	}
	b, err := os.ReadFile(n.file(path))
	if err == nil && check(b) == nil || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return b, err
	}
	b, err = n.ask(ctx, request{method: http.MethodGet, url: privateURL, path: path, limit: maxPrivate}, check)
	if err != nil {
		return nil, err
	}
	return b, n.fence.alone(func() error { return n.writePrivate(path, b) })
}

func (n *Node) file(path string) string { return filepath.Join(n.o.Dir, filepath.FromSlash(path)) }

func (n *Node) writePrivate(path string, b []byte) error {
	if err := checkpoint.MakeDirectory(filepath.Dir(n.file(path))); err != nil {
		return err
	}
	return checkpoint.WriteFile(n.file(path), b)
}

func (n *Node) takePrivate(_ http.ResponseWriter, c *call) error {
	return n.fence.doInOrder(c.term, c.from, c.sequence, func() error { return n.writePrivate(c.path, c.body) })
}

func (n *Node) givePrivate(w http.ResponseWriter, c *call) error {
	b, err := os.ReadFile(n.file(c.path))
	if err != nil {
		return ErrNotFound
	}
	_, _ = w.Write(b)
	return nil
}
