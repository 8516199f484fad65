package rundir

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/dploda/dploda/internal/storage/disk"
)

// shareFolder is the part of a run folder that archives hold.
const shareFolder = "share"

// EventsFile is where TensorBoard finds a run, in share/, by a name as others give such files. It
// grows until the run is complete, so that only the last stage's archive has it: who unpacks them
// all may do so in any order.
const EventsFile = "events.out.tfevents.0000000000.dploda"

// Archive returns, as a tar file, what lies in share/ and in none of the earlier
// archives as it is now, for those that did not carry the stage out.
func (f *Folder) Archive(stage string, earlier ...[]byte) ([]byte, error) {
	known := map[string][]byte{}
	for _, archive := range earlier {
		err := eachFile(bytes.NewReader(archive), int64(len(archive)), func(name string, content io.Reader) (err error) {
			known[name], err = io.ReadAll(content)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	err := filepath.WalkDir(f.Path(shareFolder), func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() || d.Name() == EventsFile && stage != StageReport {
			return err
		}
		name, err := filepath.Rel(f.path, path)
		if err != nil {
			return err
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name = filepath.ToSlash(name)
		if before, ok := known[name]; ok && bytes.Equal(before, content) {
			return nil
		}
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(content)), Format: tar.FormatPAX}); err != nil {
			return err
		}
		_, err = w.Write(content)
		return err
	})
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		return nil, fmt.Errorf("the files of stage %s cannot be put together: %w", stage, err)
	}
	return b.Bytes(), nil
}

// Adopt writes what an archive holds and marks the stage as done.
func (f *Folder) Adopt(stage string, archive []byte) error {
	if _, err := Unpack(bytes.NewReader(archive), int64(len(archive)), f.path); err != nil {
		return err
	}
	return f.MarkDone(stage)
}

// Unpack writes what an archive of a run's share/, of so many bytes, holds below
// dir, durably, and returns how many files it has. It writes nowhere else,
// whatever the archive says, and follows no link out of dir.
func Unpack(archive io.Reader, size int64, dir string) (n int, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return 0, err
	}
	defer root.Close()
	err = eachFile(archive, size, func(name string, content io.Reader) error {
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
