package blobs

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/system/disk"
)

// Public files are named by the SHA-256 hash of their bytes and by nothing else:
// the pieces of what everybody may see. Whoever writes one again changes nothing.
const (
	// MaxPublic bounds one, in bytes.
	MaxPublic = 1 << 20
	// publicGrace is how long one is kept that nothing names: somebody may be
	// about to name it.
	publicGrace = time.Hour

	publicFolder = "bases"
	maxHold      = 1 << 20 // bytes of a question for many files
)

func publicPath(hash [32]byte) string { return publicFolder + "/" + hex.EncodeToString(hash[:]) }

// parsePublic takes no other file's path.
func parsePublic(path string) (hash [32]byte, err error) {
	digits, ok := strings.CutPrefix(path, publicFolder+"/")
	b, err := hex.DecodeString(digits)
	if !ok || err != nil || len(b) != len(hash) || strings.ToLower(digits) != digits {
		return hash, fmt.Errorf("%.80q is not a public file", path)
	}
	return [32]byte(b), nil
}

// PutPublic stores b, and returns once a quorum has it on disk. It is for the
// leader of term.
func (n *Node) PutPublic(ctx context.Context, term uint64, b []byte) error {
	if len(b) == 0 || len(b) > MaxPublic {
		return fmt.Errorf("a public file of %d bytes: 1 to %d are allowed", len(b), MaxPublic)
	}
	hash := sha256.Sum256(b)
	if err := n.fence.do(term, n.name(), func() error { return n.writePublic(hash, b) }); err != nil {
		return err
	}
	return n.spread(request{method: http.MethodPost, url: publicURL, path: publicPath(hash), term: term, body: b})(ctx)
}

// writePublic makes a file durable whose hash was verified.
func (n *Node) writePublic(hash [32]byte, b []byte) error {
	if _, err := n.readPublic(hash); err == nil && n.touchPublic(hash) {
		return nil
	}
	path := n.file(publicPath(hash))
	if err := checkpoint.MakeDirectory(filepath.Dir(path)); err != nil {
		return err
	}
	return checkpoint.WriteFile(path, b)
}

// readPublic returns a file that is here whole.
func (n *Node) readPublic(hash [32]byte) ([]byte, error) {
	path := n.file(publicPath(hash))
	if info, err := os.Stat(path); err != nil || info.Size() > MaxPublic {
		return nil, ErrNotFound
	}
	b, err := os.ReadFile(path)
	if err != nil || sha256.Sum256(b) != hash {
		return nil, ErrNotFound // or damaged here: others may have it whole
	}
	return b, nil
}

// touchPublic begins a file's time of grace again; false if there is none.
func (n *Node) touchPublic(hash [32]byte) bool {
	n.public.Lock()
	defer n.public.Unlock()
	now := time.Now()
	return os.Chtimes(n.file(publicPath(hash)), now, now) == nil
}

// FetchPublic returns a file of this replica or, if it is missing or damaged here,
// of another that has it whole, and keeps it. It is for every replica.
func (n *Node) FetchPublic(ctx context.Context, hash [32]byte) ([]byte, error) {
	if b, err := n.readPublic(hash); err == nil {
		return b, nil
	}
	b, err := n.ask(ctx, request{method: http.MethodGet, url: publicURL, path: publicPath(hash), limit: MaxPublic}, func(b []byte) error {
		if sha256.Sum256(b) != hash {
			return checkpoint.ErrDamaged
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return b, n.writePublic(hash, b) // what has this hash is right in any term
}

// HoldPublic returns the places in hashes of the files that this replica lacks.
// If it lacks none, a quorum has them all when it returns, and keeps them for the
// time of grace. It is for the leader of term.
func (n *Node) HoldPublic(ctx context.Context, term uint64, hashes [][32]byte) (lacking []int, err error) {
	if lacking, err = n.holdHere(term, n.name(), hashes); err != nil || len(lacking) > 0 {
		return lacking, err
	}
	others, err := n.holdOthers(ctx, term, hashes)
	if err != nil {
		return nil, err
	}
	for k, hash := range hashes {
		if !others[k] {
			continue
		}
		b, err := n.readPublic(hash)
		if err != nil {
			return []int{k}, nil // it is damaged here
		}
		if err := n.PutPublic(ctx, term, b); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (n *Node) holdHere(term uint64, leader string, hashes [][32]byte) (lacking []int, err error) {
	if err := n.fence.do(term, leader, func() error { return nil }); err != nil {
		return nil, err
	}
	for k, hash := range hashes {
		if !n.touchPublic(hash) {
			lacking = append(lacking, k)
		}
	}
	return lacking, nil
}

// holdOthers asks the other voters, and returns the places of the files that one
// of those who answered lacks. Together with this replica they are a quorum.
func (n *Node) holdOthers(ctx context.Context, term uint64, hashes [][32]byte) (lacking map[int]bool, err error) {
	var body []byte
	for _, hash := range hashes {
		body = append(body, hash[:]...)
	}
	lacking = map[int]bool{}
	q := request{method: http.MethodPost, url: holdURL, path: publicFolder, term: term, body: body, limit: int64(len(hashes))}
	return lacking, n.poll(ctx, q, timeFor(int64(len(body))), "answer", func(flags []byte, err error) (bool, error) {
		if err != nil || len(flags) != len(hashes) {
			return false, cmp.Or(err, errors.New("its answer is about other files"))
		}
		for k, lacks := range flags {
			if lacks != 0 {
				lacking[k] = true
			}
		}
		return false, nil
	})
}

// KeepPublic removes the files for which keep is false and whose time of grace is
// over.
func (n *Node) KeepPublic(keep func(hash [32]byte) bool) error {
	entries, err := disk.Entries(filepath.Join(n.o.Dir, publicFolder))
	for _, e := range entries {
		hash, failed := parsePublic(publicFolder + "/" + e.Name())
		if failed != nil || keep(hash) {
			continue
		}
		err = errors.Join(err, n.dropPublic(hash))
	}
	return err
}

func (n *Node) dropPublic(hash [32]byte) error {
	n.public.Lock()
	defer n.public.Unlock()
	path := n.file(publicPath(hash))
	info, err := os.Stat(path)
	if err != nil || time.Since(info.ModTime()) < publicGrace {
		return err
	}
	return os.Remove(path)
}

func (n *Node) takePublic(_ http.ResponseWriter, c *call) error {
	hash, err := parsePublic(c.path)
	if err != nil {
		return err
	}
	if sha256.Sum256(c.body) != hash {
		return checkpoint.ErrDamaged
	}
	return n.fence.do(c.term, c.from, func() error { return n.writePublic(hash, c.body) })
}

func (n *Node) givePublic(w http.ResponseWriter, c *call) error {
	hash, err := parsePublic(c.path)
	if err != nil {
		return err
	}
	b, err := n.readPublic(hash)
	if err != nil {
		return err
	}
	_, _ = w.Write(b)
	return nil
}

func (n *Node) hold(w http.ResponseWriter, c *call) error {
	if len(c.body)%32 != 0 {
		return errors.New("the request does not ask for hashes")
	}
	var hashes [][32]byte
	for hash := range slices.Chunk(c.body, 32) {
		hashes = append(hashes, [32]byte(hash))
	}
	lacking, err := n.holdHere(c.term, c.from, hashes)
	if err != nil {
		return err
	}
	answer := make([]byte, len(hashes))
	for _, k := range lacking {
		answer[k] = 1
	}
	_, _ = w.Write(answer)
	return nil
}
