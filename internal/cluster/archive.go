package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/replica/blobs"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/clock"
)

// A stage's archive is replicated in chunks. The log names the last one, which lists the hashes of
// those before it.
const (
	archiveSection = "archive"
	chunksSection  = "chunks"
	chunkBytes     = 16 << 20
)

func archivesOf(id jobs.ID) string { return path.Join("jobs", id.String(), "stages") }

// A stage's archive stands twice in the job's list of files: as what operators
// fetch, by the hash of its bytes, and as the replicated file that holds it.
func archiveName(stage string) string { return "share/" + stage + ".tar" }
func blobName(stage string) string    { return "stages/" + stage }

// archives replicates the files that a job's stages write, as one tar archive for each stage.
type archives struct {
	*member
	obstacle     *obstacle
	failedChunks sync.Map // by the hash of their archive; see readNow
}

// publish replicates what a stage wrote, and records in the log that it is done.
func (a *archives) publish(ctx context.Context, id jobs.ID, folder *rundir.Folder, stage string, term uint64) error {
	earlier, err := a.readAll(ctx, id)
	if err != nil {
		return err
	}
	w := &chunkWriter{limit: chunkBytes, put: func(sections ...checkpoint.Section) (checkpoint.Ref, error) {
		return a.store.Replicas().Publish(ctx, term, archivesOf(id), stage, sections, nil)
	}}
	hash := sha256.New()
	if err := folder.Archive(io.MultiWriter(w, hash), stage, earlier...); err != nil {
		return err
	}
	ref, err := w.finish()
	if err != nil {
		return err
	}
	_, err = a.store.ProposeJob(jobs.StageDone{Job: id, Stage: stage, Files: []jobs.File{ // with ascending paths
		{Path: archiveName(stage), Hash: jobs.Hash(hash.Sum(nil)), Size: w.size},
		{Path: blobName(stage), Hash: ref.Hash, Size: w.size},
	}})
	return err
}

// File implements api.Cluster.
func (a *archives) File(ctx context.Context, id jobs.ID, f jobs.File) (io.ReadCloser, error) {
	stage, ok := strings.CutSuffix(strings.TrimPrefix(f.Path, "share/"), ".tar")
	j, _ := a.store.Jobs().Job(id)
	blob, known := j.File(blobName(stage))
	if !ok || !known {
		return nil, fmt.Errorf("there is no file %s", f.Path)
	}
	archive, err := a.readNow(ctx, id, stage, blob)
	if err != nil {
		return nil, err
	}
	return io.NopCloser(archive), nil
}

// readAll opens the archives of the job's stages so far.
func (a *archives) readAll(ctx context.Context, id jobs.ID) (all []io.Reader, err error) {
	j, _ := a.store.Jobs().Job(id)
	for _, f := range j.Files {
		if stage, ok := strings.CutPrefix(f.Path, blobName("")); ok {
			archive, err := a.read(ctx, id, stage, f)
			if err != nil {
				return nil, err
			}
			all = append(all, archive)
		}
	}
	return all, nil
}

// chunkWriter publishes an archive as it is written.
type chunkWriter struct {
	put   func(...checkpoint.Section) (checkpoint.Ref, error)
	limit int

	chunk, hashes []byte
	size          int64
}

func (w *chunkWriter) Write(p []byte) (int, error) {
	if len(w.chunk)+len(p) > w.limit {
		if err := w.flush(); err != nil {
			return 0, err
		}
	}
	w.chunk = append(w.chunk, p...)
	w.size += int64(len(p))
	return len(p), nil
}

func (w *chunkWriter) flush() error {
	ref, err := w.put(checkpoint.Section{Name: archiveSection, Data: w.chunk})
	w.chunk = w.chunk[:0]
	w.hashes = append(w.hashes, ref.Hash[:]...)
	return err
}

// finish publishes the last chunk.
func (w *chunkWriter) finish() (checkpoint.Ref, error) {
	last := checkpoint.Section{Name: archiveSection, Data: w.chunk}
	if w.hashes == nil {
		return w.put(last)
	}
	return w.put(last, checkpoint.Section{Name: chunksSection, Data: w.hashes})
}

// read opens a stage's archive. The reader waits for chunks that no replica in reach has.
func (a *archives) read(ctx context.Context, id jobs.ID, stage string, f jobs.File) (io.Reader, error) {
	return readChunks(f, func(hash [32]byte) ([]checkpoint.Section, error) {
		for missed := false; ; missed = true {
			sections, err := a.chunk(ctx, id, stage, hash)
			if err == nil {
				if missed {
					a.obstacle.clear()
				}
				return sections, nil
			}
			a.log.Warn("a stage's files are on no replica in reach yet", "stage", stage, "cause", err)
			if err := clock.Sleep(ctx, tryAgain); err != nil {
				return nil, fmt.Errorf("the files of stage %s could not be fetched: %w", stage, err)
			}
			a.obstacle.set(sentence(err))
		}
	})
}

// readNow is read for a client, which would take a wait for a fault of the network. An answer that has
// begun cannot give a reason, so the next one first tries the chunk that failed.
func (a *archives) readNow(ctx context.Context, id jobs.ID, stage string, f jobs.File) (io.Reader, error) {
	get := func(hash [32]byte) ([]checkpoint.Section, error) {
		sections, err := a.chunk(ctx, id, stage, hash)
		if err != nil {
			a.failedChunks.Store(f.Hash, hash)
		}
		return sections, err
	}
	if hash, ok := a.failedChunks.LoadAndDelete(f.Hash); ok {
		if _, err := get(hash.([32]byte)); err != nil {
			return nil, err
		}
	}
	return readChunks(f, get)
}

func readChunks(f jobs.File, get func(hash [32]byte) ([]checkpoint.Section, error)) (io.Reader, error) {
	sections, err := get(f.Hash)
	if err != nil {
		return nil, err
	}
	hashes, _ := checkpoint.Find(sections, chunksSection) // none in a small archive
	r := &chunkReader{get: get, hashes: slices.Concat(hashes, f.Hash[:])}
	if _, err := r.Read(nil); err != nil && err != io.EOF { // the first chunk, before an answer begins
		return nil, err
	}
	return r, nil
}

// chunkReader holds one chunk at a time.
type chunkReader struct {
	get           func(hash [32]byte) ([]checkpoint.Section, error)
	chunk, hashes []byte // not read yet
}

func (r *chunkReader) Read(p []byte) (int, error) {
	for len(r.chunk) == 0 {
		if len(r.hashes) < sha256.Size {
			return 0, io.EOF
		}
		sections, err := r.get([32]byte(r.hashes))
		if err != nil {
			return 0, err
		}
		if r.chunk, err = checkpoint.Find(sections, archiveSection); err != nil {
			return 0, err
		}
		r.hashes = r.hashes[sha256.Size:]
	}
	n := copy(p, r.chunk)
	r.chunk = r.chunk[n:]
	return n, nil
}

// chunk returns one chunk, from another replica if it is missing or damaged here.
func (a *archives) chunk(ctx context.Context, id jobs.ID, stage string, hash [32]byte) ([]checkpoint.Section, error) {
	ref := checkpoint.Ref{Label: stage, Hash: hash}
	store, err := a.store.Replicas().Store(archivesOf(id))
	if err != nil {
		return nil, err
	}
	if sections, err := store.Get(ref); err == nil {
		return sections, nil
	}
	err = a.store.Replicas().Fetch(ctx, archivesOf(id), ref)
	if errors.Is(err, blobs.ErrNotFound) && ctx.Err() == nil {
		err = fmt.Errorf("the result of job %s is damaged or missing on the disk of coordinator %s, and %w: "+
			"start the coordinators that are down, or restore %s from a backup",
			id.Short(), a.id.Name, blobs.ErrNotFound, store.Path(ref))
		if j, _ := a.store.Jobs().Job(id); j.Kind.PostProcesses() {
			err = fmt.Errorf("%w; or compute it anew at no cost in ε, "+
				"with 'dploda sample --again' or 'dploda retrain --again'", err)
		}
	}
	if err != nil {
		return nil, err
	}
	return store.Get(ref)
}
