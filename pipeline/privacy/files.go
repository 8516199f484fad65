package privacy

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

// maxModelBytes bounds a file of the model.
const maxModelBytes = 1 << 34

func hashOf(content []byte) string { return fmt.Sprintf("%x", sha256.Sum256(content)) }

// HashFiles records the hashes of the model's files: the safetensors files in the folder.
func (s *Statement) HashFiles(folder string) error {
	entries, err := disk.Entries(folder)
	if err != nil {
		return err
	}
	s.Files = map[string]string{}
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".safetensors" {
			continue
		}
		content, err := disk.ReadRegular(filepath.Join(folder, e.Name()), maxModelBytes)
		if err != nil {
			return err
		}
		s.Files[e.Name()] = hashOf(content)
	}
	return nil
}

// CheckFile returns an error unless content is the file that the run wrote under this name, such
// as "adapter.safetensors". A statement of an earlier release has no hashes and accepts any file.
func (s *Statement) CheckFile(name string, content []byte) error {
	if len(s.Files) == 0 || s.Files[name] == hashOf(content) {
		return nil
	}
	if sums.IsPointer(content) {
		return fmt.Errorf("%s %w", name, sums.ErrPointer)
	}
	return fmt.Errorf("%s does not match its SHA-256 in the privacy statement: it is damaged, was edited, or belongs to another run; copy it again from the run's share/", name)
}

// compareFiles checks the model's files beside the statement. The folder may be a sample or an export of the run's, or
// hold the statement alone, so a missing file is left to compareList.
func (v *Verification) compareFiles(folder string, hashes map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(hashes)) {
		if name != filepath.Base(name) {
			return fmt.Errorf("%s is damaged or was edited: it names the file %q outside its folder", v.Statement, name)
		}
		switch content, err := disk.ReadRegular(filepath.Join(folder, name), maxModelBytes); {
		case errors.Is(err, fs.ErrNotExist):
			v.Unchecked = append(v.Unchecked, name+" (the file is not beside the statement)")
		case err != nil:
			return err
		case sums.IsPointer(content) && v.List != "": // compareList has said so
		case sums.IsPointer(content):
			return fmt.Errorf("%s %w", filepath.Join(folder, name), sums.ErrPointer)
		default:
			v.words(name, hashes[name], hashOf(content))
		}
	}
	return nil
}
