package blobs

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func (m *member) publicFile(hash [32]byte) string {
	return filepath.Join(m.dir, filepath.FromSlash(publicPath(hash)))
}

func (m *member) hasPublic(hash [32]byte) bool {
	b, err := os.ReadFile(m.publicFile(hash))
	return err == nil && sha256.Sum256(b) == hash
}

// TestPublicFiles: a piece is on a quorum, is found by its hash, and is mended
// where it is missing or damaged.
func TestPublicFiles(t *testing.T) {
	g := newGroup(t, 3)
	lead, ctx := g.members[0], t.Context()
	var hashes [][32]byte
	for i := range 3 {
		b := fmt.Appendf(nil, "piece %d", i)
		if err := lead.PutPublic(ctx, 1, b); err != nil {
			t.Fatal(err)
		}
		hashes = append(hashes, sha256.Sum256(b))
	}
	for _, m := range g.members {
		eventually(t, "all have all", func() bool { return m.hasPublic(hashes[0]) && m.hasPublic(hashes[1]) && m.hasPublic(hashes[2]) })
	}
	// Missing, flipped, cut: each is fetched from another.
	other := g.members[1]
	damages := []func(path string) error{
		os.Remove,
		func(p string) error { return os.WriteFile(p, []byte("piece X"), 0o600) },
		func(p string) error { return os.Truncate(p, 3) },
	}
	for i, damage := range damages {
		if err := damage(other.publicFile(hashes[i])); err != nil {
			t.Fatal(err)
		}
		b, err := other.FetchPublic(ctx, hashes[i])
		if err != nil || !bytes.Equal(b, fmt.Appendf(nil, "piece %d", i)) || !other.hasPublic(hashes[i]) {
			t.Errorf("damage %d: %q, %v", i, b, err)
		}
	}
	if _, err := other.FetchPublic(ctx, [32]byte{1}); !errors.Is(err, ErrNotFound) {
		t.Error(err)
	}
	// What both others lack is on a quorum again once it is held; what the leader
	// lacks is asked for.
	for _, m := range g.members[1:] {
		if err := os.Remove(m.publicFile(hashes[1])); err != nil {
			t.Fatal(err)
		}
	}
	if lacking, err := lead.HoldPublic(ctx, 1, hashes); err != nil || len(lacking) != 0 {
		t.Fatal(lacking, err)
	}
	if !g.members[1].hasPublic(hashes[1]) && !g.members[2].hasPublic(hashes[1]) {
		t.Error("one replica alone holds a piece that a quorum is said to have")
	}
	if err := os.Remove(lead.publicFile(hashes[2])); err != nil {
		t.Fatal(err)
	}
	if lacking, err := lead.HoldPublic(ctx, 1, hashes); err != nil || len(lacking) != 1 || lacking[0] != 2 {
		t.Error(lacking, err)
	}
	// The fence is that of all blobs.
	for _, m := range g.members[1:] {
		m.raft.Store(5)
	}
	if err := lead.PutPublic(ctx, 1, []byte("late")); !errors.Is(err, ErrDeposed) {
		t.Error(err)
	}
	if _, err := lead.HoldPublic(ctx, 1, hashes[:1]); !errors.Is(err, ErrDeposed) {
		t.Error(err)
	}
}

// TestPublicFilesAreNothingElse: the path of a public file is its hash, so nobody
// asks for a secret by it, and what it does not fit is not taken.
func TestPublicFilesAreNothingElse(t *testing.T) {
	g := newGroup(t, 2)
	ctx, a := t.Context(), g.members[0]
	if err := a.PutPrivate(ctx, 1, "keys/r1.key", []byte("secret")); err != nil {
		t.Fatal(err)
	}
	to := g.servers[1]
	for _, path := range []string{"keys/r1.key", "bases/..", "bases/" + strings.Repeat("A", 64), "bases/" + strings.Repeat("a", 63)} {
		if b, err := a.send(ctx, to, request{method: "GET", url: publicURL, path: path, limit: 100}); err == nil {
			t.Errorf("%s gives %q", path, b)
		}
	}
	hash := sha256.Sum256([]byte("one"))
	if _, err := a.send(ctx, to, request{method: "POST", url: publicURL, path: publicPath(hash), term: 1, body: []byte("another"), limit: maxAnswer}); err == nil {
		t.Error("a file of another hash is taken")
	}
	for _, n := range []int{0, MaxPublic + 1} {
		if err := a.PutPublic(ctx, 1, make([]byte, n)); err == nil || !strings.Contains(err.Error(), "are allowed") {
			t.Errorf("%d bytes: %v", n, err)
		}
	}
}

// TestPublicFilesAreCollected: what nothing names goes, but not at once, and not
// while somebody is about to name it.
func TestPublicFilesAreCollected(t *testing.T) {
	g := newGroup(t, 1)
	n, ctx := g.members[0], t.Context()
	var hashes [][32]byte
	for _, s := range []string{"fresh", "named", "held", "old"} {
		if err := n.PutPublic(ctx, 1, []byte(s)); err != nil {
			t.Fatal(err)
		}
		hashes = append(hashes, sha256.Sum256([]byte(s)))
	}
	then := time.Now().Add(-2 * publicGrace)
	for _, hash := range hashes[1:] {
		if err := os.Chtimes(n.publicFile(hash), then, then); err != nil {
			t.Fatal(err)
		}
	}
	if lacking, err := n.HoldPublic(ctx, 1, hashes[2:3]); err != nil || len(lacking) > 0 {
		t.Fatal(lacking, err)
	}
	if err := n.KeepPublic(func(hash [32]byte) bool { return hash == hashes[1] }); err != nil {
		t.Fatal(err)
	}
	for i, hash := range hashes {
		if got, want := n.hasPublic(hash), i < 3; got != want {
			t.Errorf("file %d is there: %v, want %v", i, got, want)
		}
	}
	n.raft.Store(2)
	if err := n.PutPublic(ctx, 1, []byte("late")); !errors.Is(err, ErrDeposed) || n.hasPublic(sha256.Sum256([]byte("late"))) {
		t.Error(err)
	}
}
