package trial

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/inputs/drawn"
	"github.com/dploda/dploda/internal/system/disk"
)

// The sites differ as real ones do: the second lacks a class, and the third has its own name for one.
const lacked, renamed, ownName = "spiral", "ring", "circle"

// DrawnSites are n sites for Draw, with so many images each.
func DrawnSites(n, size int) []Site {
	sites := make([]Site, n)
	names := []string{"north", "south", "east", "west"}
	for i := range sites {
		if sites[i] = (Site{Name: fmt.Sprint("site", i+1), Size: size}); i < len(names) {
			sites[i].Name = names[i]
		}
	}
	if n > 2 {
		sites[2].Flags = []string{"--map", ownName + "=" + renamed}
	}
	return sites
}

// Draw writes the demo's drawings, other ones at each site that has no images yet.
func (t *Trial) Draw() error {
	for k, s := range t.Sites {
		if folder := t.Path(s, Images); !disk.Exists(folder) {
			if err := draw(k, s.Size, folder); err != nil {
				return err
			}
		}
	}
	return nil
}

func draw(site, size int, folder string) error {
	partial := folder + ".partial"
	set, encoder := drawn.Shapes(uint64(site+1), size), images.NewEncoder()
	for i := range size {
		class := set.Classes()[set.Label(i)]
		switch {
		case site == 1 && class == lacked:
			continue
		case site == 2 && class == renamed:
			class = ownName
		}
		png, err := encoder.Encode(images.At(set, i))
		if err == nil {
			err = os.MkdirAll(filepath.Join(partial, class), 0o700)
		}
		if err == nil {
			err = os.WriteFile(filepath.Join(partial, class, fmt.Sprint(i, ".png")), png, 0o600)
		}
		if err != nil {
			return err
		}
	}
	return os.Rename(partial, folder)
}
