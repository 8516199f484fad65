package statedir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/run/statedir/salvage"
	"github.com/dploda/dploda/internal/system/disk"
)

// A restore makes a second copy of a ledger. This file keeps all other copies on this machine from spending, and keeps
// the restored one from being overlooked.

// supersededFile marks a state folder whose ledger was restored elsewhere, and holds that place.
const supersededFile = "superseded"

// restoredList returns the file, beside the default state folder, that lists this user's restored state folders.
func restoredList() (string, error) {
	state, err := Dir("")
	return state + "-restored", err
}

// restoredFolders returns what that file lists.
func restoredFolders() []string {
	list, err := restoredList()
	if err != nil {
		return nil
	}
	content, _ := disk.ReadAtMost(list, 1<<20) // there is none before the first restore
	return strings.FieldsFunc(string(content), func(r rune) bool { return r == '\n' })
}

// rememberRestored adds a state folder to that file, and drops those that are gone.
func rememberRestored(dir string) error {
	list, err := restoredList()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(list), 0o700); err != nil {
		return err
	}
	folders := slices.DeleteFunc(restoredFolders(), func(other string) bool { return other == dir || !disk.Exists(other) })
	return disk.Replace(list, []byte(strings.Join(append(folders, dir), "\n")+"\n"), 0o600)
}

// refuseSuperseded refuses a state folder whose ledger goes on in a restored one.
func refuseSuperseded(dir string) error {
	mark := filepath.Join(dir, supersededFile)
	place, err := disk.ReadAtMost(mark, 1<<16)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	restored := strings.TrimSuffix(string(place), "\n")
	return fmt.Errorf("the ledger in %s was restored into %s, and %w: go on with --state %s. "+
		"If that restore was only a trial, and nothing has run from it, delete that folder and the file %s",
		dir, restored, ErrSecondBudget, terminal.Quote(restored), mark)
}

// predecessors returns the state folders on this machine that hold the ledger of an exported checkpoint.
func predecessors(b *salvage.Bundle) []string {
	var found []string
	for _, dir := range append(localFolders(), b.About.State) {
		key, err := os.ReadFile(filepath.Join(dir, siteKeyFile))
		if dir == "" || err != nil || !slices.Equal(key, b.SiteKey) {
			continue
		}
		if whole, err := disk.Abs(dir); err == nil && !slices.Contains(found, whole) {
			found = append(found, whole)
		}
	}
	return found
}

// refuseBehind refuses a restored ledger that counts fewer charges than a predecessor which can still be read.
func refuseBehind(restored ledger.View, dir string) error {
	old, err := viewOf(dir)
	if errors.Is(err, coordinator.ErrInUse) {
		return fmt.Errorf("the ledger that would be restored is in use in %s, and %w: stop what runs there", dir, ErrSecondBudget)
	}
	if err != nil {
		return nil // it is lost, which is why it is restored
	}
	for _, r := range old.Runs {
		now, _ := restored.Run(r.Admit.Run)
		if d, _ := old.Domain(r.Admit.Domain); !d.Register.Public && chargesOf(r) > chargesOf(now) {
			return fmt.Errorf("the ledger in %s has %d charges of run %s, of which the restored one would count %d: "+
				"go on with that folder, or export from it again", dir, chargesOf(r), r.Admit.Run, chargesOf(now))
		}
	}
	return nil
}

func chargesOf(r ledger.RunView) int {
	n := 0
	for _, p := range r.Phases {
		n += p.Charges
	}
	return n
}

// takeWithdrawals adds to a bundle the withdrawals of a predecessor that it lacks, and returns their number. It takes
// none from a folder in which one is damaged.
func takeWithdrawals(b *salvage.Bundle, dir string) (int, error) {
	if _, err := tags.ReadWithdrawals(dir); err != nil {
		return 0, err
	}
	paths, err := tags.Withdrawals(dir)
	if err != nil {
		return 0, err
	}
	taken := 0
	for _, path := range paths {
		if b.Withdrawn[path] != nil {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(path)))
		if err != nil {
			return taken, err
		}
		if b.Withdrawn == nil {
			b.Withdrawn = map[string][]byte{}
		}
		b.Withdrawn[path] = content
		taken++
	}
	return taken, nil
}

// gatherWithdrawals completes a bundle's withdrawals from its predecessors, and says which ones may still be missing.
func gatherWithdrawals(b *salvage.Bundle, olders []string) []string {
	when := "the export"
	if !b.About.Exported.IsZero() {
		when += " on " + b.About.Exported.UTC().Format("2006-01-02 at 15:04 UTC")
	}
	notes := []string{fmt.Sprintf("the file has %s. It lacks any that was recorded after %s: "+
		"before a run goes on, repeat those from your own list with 'dploda domain withdraw'", terminal.Count(len(b.Withdrawn), "withdrawal"), when)}
	for _, dir := range olders {
		taken, err := takeWithdrawals(b, dir)
		if err != nil {
			notes = append(notes, fmt.Sprintf("the withdrawals in %s could not be taken over: %v", dir, err))
		}
		if taken > 0 {
			notes = append(notes, fmt.Sprintf("%s of those could be taken over from %s", terminal.Grouped(taken), dir))
		}
	}
	return notes
}

// succeed makes a restored state folder the one that this machine goes on with. It returns notes for the owner.
func succeed(restored string, olders []string) []string {
	var notes []string
	place, err := disk.Abs(restored)
	if err == nil {
		err = rememberRestored(place)
	}
	if err != nil {
		notes = append(notes, fmt.Sprintf("WARNING: commands without --state will not know of %s: %v", restored, err))
	}
	for _, dir := range olders {
		if err := disk.Replace(filepath.Join(dir, supersededFile), []byte(place+"\n"), 0o600); err != nil {
			notes = append(notes, fmt.Sprintf("WARNING: never use %s again, which could not be marked as superseded: %v", dir, err))
		} else {
			notes = append(notes, dir+" has the same ledger, and refuses all further use")
		}
	}
	return notes
}
