package runplan

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"github.com/dploda/dploda/model/pretrained"
)

// BaseDigest hashes all of a base that a gradient depends on. Base.Hash covers the network alone,
// and neither its noise schedule nor the other files in its folder.
func BaseDigest(b *pretrained.Base) string {
	traits, _ := json.Marshal(b.Traits) // texts and finite numbers: never fails
	sum := sha256.Sum256(append([]byte(b.Hash+b.Knowledge), traits...))
	return hex.EncodeToString(sum[:])
}
