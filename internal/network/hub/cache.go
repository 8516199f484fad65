package hub

import (
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/safetensors"
	"github.com/dploda/dploda/internal/system/disk"
)

// repoCache is one repository's folder in the cache:
//
//	blobs/ETAG               a file's content, or a link into the cache's shared store
//	snapshots/COMMIT/FILE    a relative link to its blob
//	refs/REVISION            the commit that a branch or tag had
//	.no_exist/COMMIT/FILE    empty; the commit has no such file
type repoCache string

const repoPrefix = "models--"

func (c *Client) cacheOf(repo string) repoCache {
	return repoCache(filepath.Join(c.Cache, repoPrefix+strings.ReplaceAll(repo, "/", "--")))
}

func (c repoCache) path(parts ...string) string {
	return filepath.Join(append([]string{string(c)}, parts...)...)
}

// Name returns hf:OWNER/NAME@COMMIT for a snapshot's folder in a cache.
func Name(folder string) (string, bool) {
	snapshots, commit := filepath.Dir(folder), filepath.Base(folder)
	repo, ok := strings.CutPrefix(filepath.Base(filepath.Dir(snapshots)), repoPrefix)
	if !ok || filepath.Base(snapshots) != "snapshots" || !commitPattern.MatchString(commit) {
		return "", false
	}
	return Ref{Repo: strings.ReplaceAll(repo, "--", "/"), Revision: commit}.String(), true
}

// commit is what a revision stands for here; "" if that is not known.
func (c repoCache) commit(revision string) string {
	if commitPattern.MatchString(revision) {
		return revision
	}
	content, _ := disk.ReadAtMost(c.path("refs", revision), 100) // none: it is looked up
	if commit := strings.TrimSpace(string(content)); commitPattern.MatchString(commit) {
		return commit
	}
	return ""
}

// snapshot is a commit's files in the cache.
type snapshot struct {
	repoCache
	commit string
	intact map[string]bool // files that were hashed
}

func (c repoCache) snapshot(commit string) snapshot { return snapshot{c, commit, map[string]bool{}} }

func (s snapshot) file(name string) string { return s.path("snapshots", s.commit, name) }

// has reports a file whose content is what its blob's name says. One that is no link, as on a file
// system without links, has no such name.
func (s snapshot) has(name string) bool {
	if _, known := s.intact[name]; !known {
		blob, err := os.Readlink(s.file(name))
		etag := filepath.Base(blob)
		s.intact[name] = s.commit != "" && disk.Exists(s.file(name)) && (err != nil || !etagPattern.MatchString(etag) || matches(s.file(name), etag))
	}
	return s.intact[name]
}

// knows reports a file that is here, or that the commit is known not to have.
func (s snapshot) knows(name string) bool {
	return s.has(name) || disk.Exists(s.path(".no_exist", s.commit, name))
}

// shards lists the files that the indexes among names refer to.
func (s snapshot) shards(names ...string) (files []string, err error) {
	for _, name := range names {
		if !safetensors.IsIndex(name) || !s.has(name) {
			continue
		}
		shards, err := safetensors.Shards(s.file(name))
		if err != nil {
			return nil, err
		}
		for _, shard := range shards {
			files = append(files, path.Join(path.Dir(name), shard))
		}
	}
	return files, nil
}

func (s snapshot) hasRequired(set FileSet) bool {
	shards, err := s.shards(set.wanted(s.has)...)
	return set.missing(s.has) == "" && err == nil && all(shards, s.has)
}

// complete reports that the hub has nothing to add.
func (s snapshot) complete(set FileSet) bool {
	return s.hasRequired(set) && all(set.wanted(s.has), s.knows)
}

// usable is complete for a snapshot that another client has made, which marks no absent files.
func (s snapshot) usable(set FileSet) bool {
	undamaged := func(name string) bool { return s.has(name) || !disk.Exists(s.file(name)) }
	return s.hasRequired(set) && all(set.wanted(s.has), undamaged) && (slices.ContainsFunc(set.decisive, s.has) || all(set.decisive, s.knows))
}

func all(names []string, holds func(string) bool) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !holds(name) })
}

// link makes a blob the snapshot's file.
func (s snapshot) link(name, etag string) error {
	file, blob := s.file(name), s.path("blobs", etag)
	if err := os.MkdirAll(filepath.Dir(file), 0o777); err != nil {
		return err
	}
	target, err := filepath.Rel(filepath.Dir(file), blob)
	if err != nil {
		return err
	}
	if now, _ := os.Readlink(file); now != target {
		_ = os.Remove(file) // a damaged one
		// Another process may have been first; a file system without links takes the blob itself.
		if err = os.Symlink(target, file); err != nil && !disk.Exists(file) {
			if err := disk.Rename(blob, file); err != nil {
				return err
			}
		}
	}
	s.intact[name] = true
	return nil
}

// weightsHash is the SHA-256 of a weights file or, for an index, of its shards' hashes, one a line.
func (s snapshot) weightsHash(name string) (string, error) {
	if !safetensors.IsIndex(name) {
		return s.sha256(name)
	}
	shards, err := s.shards(name)
	h := sha256.New()
	for _, shard := range shards {
		sum, err := s.sha256(shard)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(h, sum)
	}
	return hex.EncodeToString(h.Sum(nil)), err
}

// sha256 returns the hash of a file that the snapshot has.
func (s snapshot) sha256(name string) (string, error) {
	if blob, _ := os.Readlink(s.file(name)); len(filepath.Base(blob)) == 2*sha256.Size {
		return filepath.Base(blob), nil
	}
	return digest(s.file(name), func(int64) hash.Hash { return sha256.New() })
}

func write(path, content string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	return disk.Replace(path, []byte(content), 0o666)
}

// An ETag is the SHA-256 of a file in LFS, and git's object id of any other. A mirror may give the plain SHA-1.
var etagPattern = regexp.MustCompile(`^([0-9a-f]{40}|[0-9a-f]{64})$`)

func matches(path, etag string) bool {
	sum, err := digest(path, func(size int64) hash.Hash {
		if len(etag) == 2*sha256.Size {
			return sha256.New()
		}
		h := sha1.New()
		fmt.Fprintf(h, "blob %d\x00", size)
		return h
	})
	if sum != etag && len(etag) == 2*sha1.Size {
		sum, err = digest(path, func(int64) hash.Hash { return sha1.New() })
	}
	return err == nil && sum == etag
}

func digest(path string, newHash func(size int64) hash.Hash) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	h := newHash(info.Size())
	_, err = io.Copy(h, f)
	return hex.EncodeToString(h.Sum(nil)), err
}
