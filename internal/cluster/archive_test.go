package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"testing"

	"github.com/dploda/dploda/internal/format/rundir"
)

func TestALargeArchiveIsFetchedAndAdoptedInChunks(t *testing.T) {
	t.Parallel()
	p, folder := newJobReplica(t)
	samples := make([]byte, 2*chunkBytes+5)
	rand.Read(samples)
	follower, err := rundir.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer follower.Close()
	write := func(context.Context) error {
		return errors.Join(os.WriteFile(folder.Share("samples.npz"), samples, 0o644), folder.MarkDone("sample"))
	}
	if err := errors.Join(p.Once(t.Context(), folder, "sample", write), p.Once(t.Context(), follower, "sample", nil)); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(follower.Share("samples.npz")); !bytes.Equal(got, samples) {
		t.Errorf("the follower has %d other bytes: %v", len(got), err)
	}
	j, _ := p.store.Jobs().Job(p.j.Job)
	f, _ := j.File(archiveName("sample"))
	archive, err := p.archives.File(t.Context(), j.Job, f)
	if err != nil {
		t.Fatal(err)
	}
	hash := sha256.New()
	if n, err := io.Copy(hash, archive); err != nil || n != f.Size || !bytes.Equal(hash.Sum(nil), f.Hash[:]) {
		t.Errorf("%d of %d bytes are fetched, with another hash: %v", n, f.Size, err)
	}
	store, _ := p.store.Replicas().Store(archivesOf(j.Job))
	if chunks, err := store.List(); len(chunks) != 3 {
		t.Errorf("%d chunks: %v", len(chunks), err)
	}
}
