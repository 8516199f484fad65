package api

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dploda/dploda/internal/format/rundir"
	"github.com/dploda/dploda/internal/replica/jobs"
	"github.com/dploda/dploda/internal/system/disk"
)

// shareFolder is what a job's archives hold.
const shareFolder = "share"

// Download makes folder/share what the job has left in it: whole or not at all.
// It returns how many files that are. A folder/share that is there already is
// an error that is an os.ErrExist.
func (c *Client) Download(ctx context.Context, id, folder string) (n int, err error) {
	target := filepath.Join(folder, shareFolder)
	if err := refuseFull(target); err != nil {
		return 0, err
	}
	files, err := c.Files(ctx, id)
	if err != nil {
		return 0, err
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return 0, rundir.Explain(folder, err)
	}
	half, err := os.MkdirTemp(folder, ".share-")
	if err != nil {
		return 0, rundir.Explain(folder, err)
	}
	defer os.RemoveAll(half)
	for _, f := range files {
		if !strings.HasSuffix(f.Path, archiveSuffix) {
			continue
		}
		files, err := c.unpack(ctx, id, f, half)
		if err != nil {
			return 0, err
		}
		n += files
	}
	if n == 0 {
		return 0, fmt.Errorf("job %s has left no files yet", id)
	}
	if err := os.Remove(target); err != nil && !errors.Is(err, os.ErrNotExist) {
		return 0, rundir.Explain(target, err)
	}
	return n, rundir.Explain(target, os.Rename(filepath.Join(half, shareFolder), target))
}

// CheckDownloadInto refuses a folder that holds anything but an interrupted download.
func CheckDownloadInto(folder string) error {
	entries, err := disk.Entries(folder)
	if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return e.Name() != disk.Staging }) {
		return refuseFull(folder)
	}
	return err
}

// DownloadInto is Download into the folder itself, instead of its share/.
func (c *Client) DownloadInto(ctx context.Context, id, folder string) error {
	half := filepath.Join(folder, disk.Staging)
	if err := CheckDownloadInto(folder); err != nil {
		return err
	}
	if err := os.RemoveAll(half); err != nil {
		return err
	}
	defer os.RemoveAll(half)
	if _, err := c.Download(ctx, id, half); err != nil {
		return err
	}
	entries, err := os.ReadDir(filepath.Join(half, shareFolder))
	for _, e := range entries {
		err = errors.Join(err, os.Rename(filepath.Join(half, shareFolder, e.Name()), filepath.Join(folder, e.Name())))
	}
	return rundir.Explain(folder, err)
}

// refuseFull refuses to mix a job's files with others.
func refuseFull(target string) error {
	switch entries, err := os.ReadDir(target); {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	case len(entries) > 0:
		return fmt.Errorf("%s holds files already; choose another folder with --out: %w", target, os.ErrExist)
	}
	return nil
}

// CheckDownload says beforehand what Download would not overwrite.
func CheckDownload(folder string) error { return refuseFull(filepath.Join(folder, shareFolder)) }

// archiveSuffix is in the names of the archives among a job's files.
const archiveSuffix = ".tar"

// unpack fetches an archive and, once its hash is right, writes its files below
// dir.
func (c *Client) unpack(ctx context.Context, id string, f jobs.File, dir string) (n int, err error) {
	file, err := os.CreateTemp(dir, ".archive-")
	if err != nil {
		return 0, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	if err := c.fetch(ctx, id, f, file); err != nil {
		return 0, err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return 0, err
	}
	n, err = rundir.UnpackSome(file, f.Size, dir, func(name string) bool { return name != shareFolder+"/"+rundir.SummaryFile })
	if err != nil {
		return 0, fmt.Errorf("%s of job %s: %w", f.Path, id, err)
	}
	return n, nil
}

// fetch writes one of a job's files into an open one.
func (c *Client) fetch(ctx context.Context, id string, f jobs.File, file *os.File) error {
	_, err := c.ask(ctx, oneByOne, func(ctx context.Context, address string) ([]byte, error) {
		path := jobPath(id, "/files/"+escape(f.Path))
		resp, err := c.stream(ctx, address, path)
		if err != nil {
			return nil, err
		}
		defer resp.Body.Close()
		if _, err := file.Seek(0, io.SeekStart); err != nil {
			return nil, Refused{err} // another coordinator does not help
		}
		if err := file.Truncate(0); err != nil {
			return nil, Refused{err}
		}
		hash := sha256.New()
		n, err := io.Copy(io.MultiWriter(file, hash), io.LimitReader(resp.Body, f.Size+1))
		switch {
		case errors.As(err, new(*os.PathError)):
			return nil, Refused{rundir.Explain(file.Name(), err)}
		case err != nil:
			again, why := c.stream(ctx, address, path) // a coordinator that met damage halfway says so now
			if why != nil {
				return nil, why
			}
			again.Body.Close()
			return nil, unreachable{cause(err)}
		case n != f.Size || jobs.Hash(hash.Sum(nil)) != f.Hash:
			return nil, fmt.Errorf("%s of job %s came damaged from %s", f.Path, id, address)
		}
		return nil, nil
	})
	return err
}

// oneByOne is for streams, whose attempts write to the same place.
const oneByOne = 0

// silence is how long a stream may bring nothing; then it is opened again, in
// case the other side hangs.
const silence = 30 * time.Second

// stream opens a stream that ends, too, when it brings nothing for a while. Its
// body must be closed.
func (c *Client) stream(ctx context.Context, address, path string) (*http.Response, error) {
	ctx, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(silence, cancel)
	resp, err := c.open(ctx, address, http.MethodGet, path, nil)
	if err != nil {
		timer.Stop()
		cancel()
		return nil, err
	}
	resp.Body = &watched{resp.Body, timer, cancel}
	return resp, nil
}

// watched restarts its timer with each read.
type watched struct {
	io.ReadCloser
	timer *time.Timer
	end   context.CancelFunc
}

func (w *watched) Read(b []byte) (int, error) {
	w.timer.Reset(silence)
	return w.ReadCloser.Read(b)
}

func (w *watched) Close() error {
	w.timer.Stop()
	w.end()
	return w.ReadCloser.Close()
}

func escape(path string) string {
	parts := strings.Split(path, "/")
	for i, p := range parts {
		parts[i] = url.PathEscape(p)
	}
	return strings.Join(parts, "/")
}
