package hub

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/system/disk"
)

// Client fetches from one hub into one cache.
type Client struct {
	Endpoint  string // without a final slash
	Token     string
	Anonymous bool // the token is not sent
	Cache     string
	Offline   bool

	Timeout time.Duration // of silence, in any request
	Retries int           // after a transient failure
	Backoff time.Duration // before the first retry
	// Retrying, if set, is told of a failure and of the wait before the next attempt.
	Retrying func(cause error, wait time.Duration)
	// Progress, if set, is told how many bytes of a model's download have come.
	Progress func(done, total int64)
	// Check, if set, is given a folder that has all but the weights. Its error ends the download.
	Check func(folder string) error

	transport *http.Transport // of one Fetch
}

// Model is a model in the cache.
type Model struct {
	Folder string
	Pinned Ref // with its commit and the hash of its weights
}

// Fetch returns a model from the cache, and downloads first what that lacks. It asks the hub
// nothing about a model that it has whole, so a branch stays at the commit that the cache names.
func (c *Client) Fetch(ctx context.Context, ref Ref, set FileSet) (Model, error) {
	cache := c.cacheOf(ref.Repo)
	s := cache.snapshot(cache.commit(ref.Revision))
	if !s.complete(set) {
		client := *c
		client.transport = newTransport()
		defer client.transport.CloseIdleConnections()
		if s.usable(set) {
			client.Retries = 0 // the cache will do
		}
		fetched, err := client.download(ctx, ref, s, set)
		if errors.Is(err, errToken) { // a public model needs none
			client.Anonymous = true
			if public, failure := client.download(ctx, ref, s, set); failure == nil || errors.As(failure, new(unreachable)) {
				fetched, err = public, failure
			}
		}
		switch away := errors.As(err, new(unreachable)); {
		case err == nil:
			s = fetched
		case ctx.Err() != nil:
			return Model{}, ctx.Err()
		case s.usable(set):
		case !away:
			return Model{}, disk.ExplainFull(fmt.Errorf("%s: %w", ref, err))
		default:
			return Model{}, fmt.Errorf("%s is not whole in the cache, and %w: elsewhere, run 'hf download %s --revision %s --local-dir FOLDER', bring that folder here and name it instead", ref, err, ref.Repo, ref.Revision)
		}
	}
	c.addLicence(ctx, s)
	weights := set.weights[slices.IndexFunc(set.weights, s.has)]
	sum, err := s.weightsHash(weights)
	if err == nil && !strings.HasPrefix(sum, ref.SHA256) {
		err = fmt.Errorf("%s: at commit %s, %s has the SHA-256 %s, not the one that is pinned", ref, s.commit, weights, sum)
	}
	return Model{s.file(""), Ref{ref.Repo, s.commit, sum}}, err
}

// download completes the snapshot that the cache has begun, or else that of the revision's commit today.
func (c *Client) download(ctx context.Context, ref Ref, s snapshot, set FileSet) (snapshot, error) {
	if c.Offline {
		return s, unreachable{error: errors.New(offlineSwitch() + " is set")}
	}
	commit, names, err := c.listing(ctx, ref.Repo, cmp.Or(s.commit, ref.Revision))
	if err != nil {
		return s, err
	}
	if s.commit == "" {
		s = s.snapshot(commit)
	} else if commit != s.commit {
		return s, fmt.Errorf("the hub answers with commit %s, not %s", commit, s.commit)
	}
	listed := func(name string) bool { return slices.Contains(names, name) }
	if name := set.missing(listed); name != "" && listed("transformer/"+configFile) {
		return s, errors.New("its network is a diffusion transformer (DiT), and dploda adapts U-Nets only")
	} else if name != "" {
		return s, fmt.Errorf("it has no %s: it is another type of model, a LoRA or a single-file checkpoint, or has pickled weights only, which are never read", name)
	}
	var configs, weights []string
	for _, name := range set.wanted(listed) {
		if listed(name) && strings.HasSuffix(name, ".safetensors") {
			weights = append(weights, name)
		} else if listed(name) {
			configs = append(configs, name)
		} else if err := write(s.path(".no_exist", commit, name), ""); err != nil {
			return s, err
		}
	}
	if err := c.store(ctx, ref.Repo, s, configs, nil); err != nil {
		return s, err
	}
	shards, err := s.shards(configs...)
	if err != nil {
		return s, err
	}
	for _, name := range shards {
		if !listed(name) {
			return s, fmt.Errorf("it lacks the shard %s, which its index lists", name)
		}
	}
	if weights = append(weights, shards...); c.Check != nil && !all(weights, s.has) {
		if err := c.Check(s.file("")); err != nil {
			return s, fmt.Errorf("its weights were not downloaded: %w", err)
		}
	}
	if err := c.store(ctx, ref.Repo, s, weights, c.Progress); err != nil || ref.Revision == commit {
		return s, err
	}
	return s, write(s.path("refs", ref.Revision), commit)
}

// store brings files into a snapshot. A blob that another commit has too is not downloaded again.
func (c *Client) store(ctx context.Context, repo string, s snapshot, names []string, progress func(done, total int64)) error {
	var files []remoteFile
	var done, total int64
	for _, name := range slices.DeleteFunc(slices.Clone(names), s.has) {
		f, err := c.stat(ctx, repo, s.commit, name)
		if err != nil {
			return err
		}
		files = append(files, f)
		if f.size != unknownSize {
			total += f.size
		}
	}
	for _, f := range files {
		var come int64
		tell := func(n int64) {
			come = n
			if progress != nil {
				progress(done+n, max(total, done+n))
			}
		}
		var err error
		switch {
		case f.etag == "":
			f.etag, err = c.storeUnnamed(ctx, s.repoCache, f, tell)
		case matches(s.path("blobs", f.etag), f.etag):
			if f.size != unknownSize {
				come = f.size
			}
		default:
			err = c.storeBlob(ctx, s.repoCache, f, tell)
		}
		if err != nil {
			return err
		}
		if err := s.link(f.name, f.etag); err != nil {
			return err
		}
		done += come
	}
	return nil
}

// storeUnnamed stores a file of which a mirror tells only the size, under the hash of what has come, and returns that.
// No part is kept for a later command, since nothing could show that it is sound.
func (c *Client) storeUnnamed(ctx context.Context, cache repoCache, f remoteFile, progress func(int64)) (string, error) {
	if err := os.MkdirAll(cache.path("blobs"), 0o777); err != nil {
		return "", err
	}
	path := cache.path("blobs", rand.Text()+".incomplete")
	file, err := os.Create(path)
	if err != nil {
		return "", err
	}
	defer os.Remove(path)
	defer file.Close()
	hash := sha256.New()
	if err := c.get(ctx, f, io.MultiWriter(file, hash), 0, progress); err != nil {
		return "", err
	}
	if err := file.Sync(); err != nil {
		return "", err
	}
	if err := file.Close(); err != nil {
		return "", err
	}
	etag := hex.EncodeToString(hash.Sum(nil))
	return etag, disk.Rename(path, cache.path("blobs", etag))
}

// storeBlob gives a blob its name once its hash is right. What has come of it stays for the next attempt.
func (c *Client) storeBlob(ctx context.Context, cache repoCache, f remoteFile, progress func(int64)) error {
	if err := os.MkdirAll(cache.path("blobs"), 0o777); err != nil {
		return err
	}
	// The suffix is the one by which huggingface_hub knows an unfinished download.
	blob := cache.path("blobs", f.etag)
	path := blob + ".dploda.incomplete"
	var partial io.WriteSeeker
	var finish func() error
	if lock, err := disk.TryLock(path, 0o666); err == nil {
		partial, finish = lock, func() error { return cmp.Or(lock.Sync(), lock.Close()) }
	} else { // another process is at it, or the file system has no locks
		path = blob + "." + rand.Text()[:8] + ".incomplete"
		own, err := os.Create(path)
		if err != nil {
			return err
		}
		defer os.Remove(path)
		partial, finish = own, func() error { return cmp.Or(own.Sync(), own.Close()) }
	}
	kept, err := partial.Seek(0, io.SeekEnd)
	if err == nil && kept < f.size {
		err = c.get(ctx, f, partial, kept, progress)
	}
	if err := cmp.Or(err, finish()); err != nil {
		return err
	}
	if matches(path, f.etag) {
		if err := disk.Rename(path, blob); err != nil && !matches(blob, f.etag) {
			return err
		}
		return nil
	}
	if matches(blob, f.etag) { // another process has moved it
		return nil
	}
	if os.Remove(path) == nil && kept > 0 { // what was kept may be damaged
		return c.storeBlob(ctx, cache, f, progress)
	}
	return fmt.Errorf("%s came with another hash than the hub names, and was not kept: try again, or check %s", f.name, endpointVariable)
}
