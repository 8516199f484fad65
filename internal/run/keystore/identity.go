package keystore

import (
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

// KeepIdentity stores a copy of the run folder's identity. A joint run cannot be begun again under its id, so
// without the copy a lost run folder would end the site's part.
func (s Store) KeepIdentity(content []byte) error {
	path := s.path(".identity")
	if err := disk.MakePrivate(filepath.Dir(path)); err != nil {
		return err
	}
	return disk.Replace(path, content, 0o600)
}

// Identity returns what KeepIdentity stored, or an fs.ErrNotExist.
func (s Store) Identity() ([]byte, error) { return os.ReadFile(s.path(".identity")) }
