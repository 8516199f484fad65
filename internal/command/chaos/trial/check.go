package trial

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Check verifies each site's statement, and returns how many files of the model it has found equal at all.
func (t *Trial) Check(ctx context.Context) (files int, _ error) {
	for _, s := range t.Sites {
		err := t.do(ctx, s, nil, func(line string) {
			if strings.HasPrefix(line, "verified") {
				t.show(line)
			}
		}, "ledger", "verify", filepath.Join(Out, "share", "privacy.json"))
		if err != nil {
			return 0, err
		}
	}
	return t.compareModels()
}

func (t *Trial) compareModels() (files int, _ error) {
	hashes := map[string][][sha256.Size]byte{} // by file, then by site
	for _, s := range t.Sites {
		share := os.DirFS(t.Path(s, Out, "share"))
		names, _ := fs.Glob(share, "*.safetensors") // the pattern is valid
		for _, name := range names {
			content, err := fs.ReadFile(share, name)
			if err != nil {
				return 0, err
			}
			hashes[name] = append(hashes[name], sha256.Sum256(content))
		}
	}
	if len(hashes) == 0 {
		return 0, fmt.Errorf("no site in %s has a model", t.Folder)
	}
	for _, name := range slices.Sorted(maps.Keys(hashes)) {
		all := hashes[name]
		if len(all) != len(t.Sites) || len(slices.Compact(all)) != 1 {
			return 0, fmt.Errorf("%s is not the same at all sites in %s", name, t.Folder)
		}
		t.Say(fmt.Sprintf("%-23s SHA-256 %x… at all %d sites", name, all[0][:8], len(t.Sites)))
	}
	return len(hashes), nil
}
