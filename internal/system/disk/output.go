package disk

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	// Staging is the folder, within an output folder, that holds new files until all are whole.
	Staging = ".dploda" + PartialSuffix
	// RecordFile is the list of what dploda has written into an output folder, in the format of sha256sum.
	RecordFile = ".dploda.sha256"
)

// An Output is a folder that dploda writes more than once, and in which people keep or edit files
// meanwhile. It replaces a file only while that has the content which dploda gave it.
type Output struct {
	folder string
	hashes map[string][]string // by name, with slashes; the old one too while a file is being replaced
}

// OpenOutput reads the record of a folder. Neither need exist.
func OpenOutput(folder string) (*Output, error) {
	o := &Output{folder, map[string][]string{}}
	record, err := ReadRegular(filepath.Join(folder, RecordFile), 1<<20)
	if errors.Is(err, fs.ErrNotExist) {
		return o, nil
	}
	for line := range strings.Lines(string(record)) {
		hash, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		o.hashes[name] = append(o.hashes[name], hash)
	}
	return o, err
}

// hashFile is "" for what is no readable file.
func hashFile(parts ...string) string {
	path, hash := filepath.Join(parts...), sha256.New()
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()
	if _, err := io.Copy(hash, file); err != nil {
		return ""
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}

// Claim records as dploda's the content that these files have in the folder from, if they are there.
func (o *Output) Claim(from string, names ...string) error {
	for _, name := range names {
		if hash := hashFile(from, name); hash != "" {
			o.hashes[name] = append(o.hashes[name], hash)
		}
	}
	var record []byte
	for _, name := range slices.Sorted(maps.Keys(o.hashes)) {
		for _, hash := range o.hashes[name] {
			record = fmt.Appendf(record, "%s  %s\n", hash, name)
		}
	}
	return Write(filepath.Join(o.folder, RecordFile), record)
}

// Check refuses the first of these names that somebody else's file has.
func (o *Output) Check(names ...string) error {
	for _, name := range names {
		path := filepath.Join(o.folder, name)
		if _, err := os.Lstat(path); err == nil && !slices.Contains(o.hashes[name], hashFile(path)) {
			return InTheWay(path)
		}
	}
	return nil
}

// InTheWay is the refusal to overwrite a file.
func InTheWay(path string) error {
	return fmt.Errorf("%s would be overwritten, and dploda did not write it as it is: rename or move it, and give the same command again", path)
}

// Vacant is where to write a single file among other people's: stem+ending or, if somebody else's file has that
// name, stem.2+ending and so on. own recognises the content of one that dploda may replace.
func Vacant(stem, ending string, own func(content []byte) bool) string {
	for n, path := 2, stem+ending; ; n, path = n+1, fmt.Sprint(stem, ".", n, ending) {
		info, err := os.Lstat(path)
		if err != nil { // other errors than its absence show when it is written
			return path
		}
		if content, err := ReadRegular(path, 1<<28); err == nil && info.Mode().IsRegular() && own(content) {
			return path
		}
	}
}

// Prepare lets write fill an empty Staging folder, and removes what it leaves there.
func (o *Output) Prepare(write func(staging string) error) error {
	staging := filepath.Join(o.folder, Staging)
	if err := cmp.Or(os.RemoveAll(staging), os.MkdirAll(staging, 0o755)); err != nil {
		return err
	}
	return cmp.Or(write(staging), os.RemoveAll(staging))
}

// Install moves these files out of Staging, if they are there. It moves none unless it may move all.
func (o *Output) Install(names ...string) error {
	staging := filepath.Join(o.folder, Staging)
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !Exists(staging, name) })
	if err := cmp.Or(o.Claim(staging, names...), o.Check(names...)); err != nil {
		return err
	}
	for _, name := range names {
		path := filepath.Join(o.folder, name)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(path), 0o755), Rename(filepath.Join(staging, name), path), SyncFolder(filepath.Dir(path))); err != nil {
			return err
		}
		o.hashes[name] = o.hashes[name][max(0, len(o.hashes[name])-1):]
	}
	return o.Claim(staging)
}

// Remove removes a file if it is dploda's.
func (o *Output) Remove(name string) error {
	if o.Check(name) != nil {
		return nil
	}
	delete(o.hashes, name)
	return os.RemoveAll(filepath.Join(o.folder, name))
}

// Merge moves into the folder to what it lacks of the folder from, or has cut short. It leaves
// all else, also a .txt from which lines may have been deleted, and returns the paths whose content differs.
func Merge(from, to string) (differ []string, _ error) {
	if _, err := os.Lstat(to); errors.Is(err, fs.ErrNotExist) {
		return nil, Rename(from, to)
	}
	info, err := os.Stat(from)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return mergeFile(from, to)
	}
	if there, err := os.Stat(to); err != nil || !there.IsDir() {
		return nil, InTheWay(to)
	}
	entries, err := os.ReadDir(from)
	for _, e := range entries {
		more, err := Merge(filepath.Join(from, e.Name()), filepath.Join(to, e.Name()))
		if err != nil {
			return nil, err
		}
		differ = append(differ, more...)
	}
	return differ, cmp.Or(err, SyncFolder(to))
}

func mergeFile(from, to string) (differ []string, _ error) {
	content, err := os.ReadFile(from)
	if err != nil {
		return nil, err
	}
	switch there, err := ReadRegular(to, int64(len(content))); {
	case err != nil || !bytes.HasPrefix(content, there):
		return []string{to}, nil
	case len(there) < len(content) && filepath.Ext(to) == ".txt":
		return []string{to}, nil
	case len(there) < len(content):
		return nil, Rename(from, to)
	}
	return nil, nil
}
