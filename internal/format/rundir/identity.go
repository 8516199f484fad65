package rundir

import (
	"encoding/json"
	"path/filepath"

	"github.com/dploda/dploda/internal/system/disk"
)

// IdentityFile holds a run's Identity.
var IdentityFile = filepath.Join("private", "identity.json")

// ReadIdentity reads the identity in a run's folder, without locking the folder.
func ReadIdentity(folder string) (id Identity, ok bool) {
	const maxSize = 1 << 30 // the inventory takes 16 bytes for each image
	content, err := disk.ReadRegular(filepath.Join(folder, IdentityFile), maxSize)
	ok = err == nil && json.Unmarshal(content, &id) == nil
	return id, ok
}
