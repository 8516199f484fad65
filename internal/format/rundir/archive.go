package rundir

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/system/disk"
)

// shareFolder is the part of a run folder that archives hold.
const shareFolder = "share"

// EventsFile is where TensorBoard finds a run, in share/, by a name as others give such files. It
// grows until the run is complete, so that only the last stage's archive has it: who unpacks them
// all may do so in any order.
const EventsFile = "events.out.tfevents.0000000000.dploda"

// ImagesFolder, in share/, has a file for each synthetic image. One stage writes all of it.
const ImagesFolder = "images"

// masksFolder is written with it, where the images have masks.
const masksFolder = "masks"

// SummaryFile is the first in the archive of a sampling job. It is for the coordinators' pages, and is not fetched.
const SummaryFile = ".dploda-summary.json"

// Archive writes, as a tar file, what lies in share/ and in none of the earlier
// archives as it is now, for those that did not carry the stage out.
func (f *Folder) Archive(to io.Writer, stage string, earlier ...io.Reader) error {
	known, archived := map[string][]byte{}, map[string]bool{}
	for _, archive := range earlier {
		err := eachFile(archive, math.MaxInt64, func(name string, content io.Reader) (err error) {
			if folder, _, ok := strings.Cut(strings.TrimPrefix(name, shareFolder+"/"), "/"); ok && (folder == ImagesFolder || folder == masksFolder) {
				archived[shareFolder+"/"+folder] = true
			} else {
				known[name], err = digest(content)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	w := tar.NewWriter(to)
	err := fs.WalkDir(os.DirFS(f.aboveShare()), shareFolder, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err == nil && d.IsDir() && archived[name]:
			return fs.SkipDir
		case err != nil || !d.Type().IsRegular() || d.Name() == EventsFile && stage != StageReport:
			return err
		}
		return archiveFile(w, f.Path(name), name, known[name])
	})
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return fmt.Errorf("the files of stage %s cannot be put together: %w", stage, err)
	}
	return nil
}

// Pack writes an archive of a share/ that has the files at these paths, by their names in it.
func Pack(to io.Writer, paths map[string]string) error {
	w := tar.NewWriter(to)
	for _, name := range slices.Sorted(maps.Keys(paths)) {
		if err := archiveFile(w, paths[name], path.Join(shareFolder, name), nil); err != nil {
			return err
		}
	}
	return w.Close()
}

// archiveFile adds a file unless it has the known digest.
func archiveFile(w *tar.Writer, from, name string, known []byte) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if known != nil {
		if now, err := digest(file); err != nil || bytes.Equal(now, known) {
			return err
		}
	}
	if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: info.Size(), Format: tar.FormatPAX}); err != nil {
		return err
	}
	_, err = io.CopyN(w, io.NewSectionReader(file, 0, info.Size()), info.Size())
	return err
}

func digest(r io.Reader) ([]byte, error) {
	h := sha256.New()
	_, err := io.Copy(h, r)
	return h.Sum(nil), err
}

// Adopt writes what an archive of so many bytes holds and marks the stage as done.
func (f *Folder) Adopt(stage string, archive io.Reader, size int64) error {
	if _, err := Unpack(archive, size, f.aboveShare()); err != nil {
		return err
	}
	return f.FinishStage(stage)
}

// Unpack writes what an archive of a run's share/, of so many bytes, holds below
// dir, durably, and returns how many files it has. It writes nowhere else,
// whatever the archive says, and follows no link out of dir.
func Unpack(archive io.Reader, size int64, dir string) (n int, err error) {
	return UnpackSome(archive, size, dir, func(string) bool { return true })
}

// UnpackSome is Unpack of the files with wanted names, such as "share/report.json".
func UnpackSome(archive io.Reader, size int64, dir string, wanted func(name string) bool) (n int, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return 0, err
	}
	defer root.Close()
	err = eachFile(archive, size, func(name string, content io.Reader) error {
		if !wanted(name) {
			return nil
		}
		name = filepath.FromSlash(name)
		path := filepath.Join(dir, name)
		if err := root.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return Explain(path, err)
		}
		n++
		return Explain(path, write(root, name, content))
	})
	if err == nil {
		err = Explain(dir, disk.SyncTree(dir))
	}
	return n, err
}

// eachFile visits the files of an archive of share/ that has so many bytes.
func eachFile(archive io.Reader, size int64, visit func(name string, content io.Reader) error) error {
	r := tar.NewReader(io.LimitReader(archive, size))
	left := size
	for {
		h, err := r.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return fmt.Errorf("an archive of a run's files is damaged: %w", err)
		}
		if h.Typeflag != tar.TypeReg || path.Clean(h.Name) != h.Name || !filepath.IsLocal(filepath.FromSlash(h.Name)) || !strings.HasPrefix(h.Name, shareFolder+"/") ||
			strings.ContainsAny(h.Name, "\\\x00") {
			return fmt.Errorf("an archive of a run's files holds %q, which is none", h.Name)
		}
		// Sparse files may claim more than the archive has; ours are none.
		if left -= h.Size; left < 0 {
			return fmt.Errorf("an archive of a run's files has %d bytes and claims more in %q", size, h.Name)
		}
		if err := visit(h.Name, r); err != nil {
			return err
		}
	}
}

// write replaces a file; a link that has its name goes.
func write(root *os.Root, name string, content io.Reader) error {
	if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close())
}
