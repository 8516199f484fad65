package statedir

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dploda/dploda/checkpoint"
	"github.com/dploda/dploda/coordinator"
	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/data/tags"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/persons"
	"github.com/dploda/dploda/internal/run/statedir/salvage"
	"github.com/dploda/dploda/internal/system/disk"
)

// A restore makes a second copy of a ledger. This file keeps all other copies on this machine from spending, and keeps
// the restored one from being overlooked.

// supersededFile marks a state folder whose ledger was restored elsewhere, and lists those places, the latest last.
const supersededFile = "superseded"

// supersedesFile lists, in a restored state folder, those that it has superseded.
const supersedesFile = "supersedes"

// foldersIn returns the folders that a file lists, one on each line. A file that is missing lists none.
func foldersIn(list string) []string {
	content, _ := disk.ReadAtMost(list, 1<<20)
	return strings.FieldsFunc(string(content), func(r rune) bool { return r == '\n' })
}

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
	return foldersIn(list)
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

// successorOf returns the latest folder that has superseded one and is still there, or "".
func successorOf(dir string) string {
	for _, next := range slices.Backward(foldersIn(filepath.Join(dir, supersededFile))) {
		if sameSite(dir, next) {
			return next
		}
	}
	return ""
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
	places := strings.Split(strings.TrimSuffix(string(place), "\n"), "\n")
	restored := cmp.Or(successorOf(dir), places[len(places)-1])
	refusal := fmt.Errorf("the ledger in %s was restored into %s, and %w: go on with --state %s", dir, restored, ErrSecondBudget, terminal.Quote(restored))
	if len(places) > 1 || !mayUndo(dir, restored) {
		return refusal
	}
	return fmt.Errorf("%w. If that restore was only a trial, and nothing has run from it, delete that folder and the file %s. "+
		"Withdrawals that were made there are kept here too", refusal, mark)
}

// mayUndo reports whether a superseded folder can go on in place of the restored one without losing a withdrawal. It
// fetches those that handBack could not bring, for example because this folder's disk was not mounted.
func mayUndo(dir, restored string) bool {
	if !sameSite(dir, restored) {
		return true // it is gone, and has handed back what it had
	}
	if disk.Exists(restored, supersededFile) || coordinator.RefuseCarried(restored) != nil {
		return false // people withdraw in yet another place
	}
	return copyWithdrawals(restored, dir) == nil
}

// handBack copies a restored folder's withdrawals into the folders that it has superseded. So none is lost if the
// restore turns out to be a trial, and the restored folder is deleted.
func handBack(restored string) error {
	for _, dir := range foldersIn(filepath.Join(restored, supersedesFile)) {
		if !sameSite(dir, restored) {
			continue
		}
		if err := copyWithdrawals(restored, dir); err != nil {
			return fmt.Errorf("the withdrawal holds in %s, but is not complete until the superseded %s has it too: "+
				"make that folder writable or remove it for good, and withdraw again: %w", restored, dir, err)
		}
	}
	return nil
}

// copyWithdrawals gives a state folder the withdrawals of another one with the same key.
func copyWithdrawals(from, to string) error {
	paths, err := tags.Withdrawals(from)
	if err != nil {
		return err
	}
	for _, path := range paths {
		target := filepath.Join(to, filepath.FromSlash(path))
		if disk.Exists(target) {
			continue
		}
		content, err := os.ReadFile(filepath.Join(from, filepath.FromSlash(path)))
		if err != nil {
			return err
		}
		if err := checkpoint.MakeDirectory(filepath.Dir(target)); err != nil {
			return err
		}
		if err := checkpoint.WriteFile(target, content); err != nil {
			return err
		}
	}
	return nil
}

// predecessors returns the state folders on this machine that hold the ledger of an exported checkpoint.
func predecessors(b *salvage.Bundle) []string {
	var found []string
	places := append(localFolders(), b.About.State)
	for _, dir := range slices.Clone(places) {
		places = append(places, foldersIn(filepath.Join(dir, supersedesFile))...)
	}
	for _, dir := range places {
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

// takeWithdrawals adds to a bundle the withdrawals of a predecessor that it lacks. It takes none from a folder in which
// one is damaged.
func takeWithdrawals(b *salvage.Bundle, dir string) error {
	if _, err := tags.ReadWithdrawals(dir); err != nil {
		return err
	}
	paths, err := tags.Withdrawals(dir)
	if err != nil {
		return err
	}
	for _, path := range paths {
		if b.Withdrawn[path] != nil {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, filepath.FromSlash(path)))
		if err != nil {
			return err
		}
		if b.Withdrawn == nil {
			b.Withdrawn = map[string][]byte{}
		}
		b.Withdrawn[path] = content
	}
	return nil
}

// gatherWithdrawals completes a bundle's withdrawals from its predecessors, and says which ones may still be missing.
func gatherWithdrawals(b *salvage.Bundle, olders []string) []string {
	when := "the export"
	if !b.About.Exported.IsZero() {
		when += " on " + b.About.Exported.UTC().Format("2006-01-02 at 15:04 UTC")
	}
	var notes, read []string
	for _, dir := range olders {
		if err := takeWithdrawals(b, dir); err != nil {
			notes = append(notes, fmt.Sprintf("the withdrawals in %s could not be taken over: %v", dir, err))
		} else {
			read = append(read, dir)
		}
	}
	const repeat = "before a run goes on, repeat those from your own list with 'dploda domain withdraw'"
	if read == nil {
		return append(notes, fmt.Sprintf("any withdrawal after %s is missing: %s", when, repeat))
	}
	return append(notes, fmt.Sprintf("all withdrawals in %s are taken over, also those after %s. "+
		"Some are missing only if files were lost there, or if people have withdrawn in another folder since: then, %s",
		strings.Join(read, " and "), when, repeat))
}

// describeWithdrawn says how many units a state folder leaves out, for the owner to hold against a list of their own.
func describeWithdrawn(state string) string {
	known, err := ReadOwnRegister(state)
	if err != nil {
		return fmt.Sprintf("those who have withdrawn could not be counted: %v", err)
	}
	counts := persons.CountWithdrawn(known.Register)
	if len(counts) == 0 {
		return "nobody is withdrawn in the restored folder"
	}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprintf("%s of data domain %s", terminal.Count(counts[name], "unit"), name))
	}
	return fmt.Sprintf("withdrawn in the restored folder: %s. Their ids are kept only as hashes: check each with 'dploda domain lookup'",
		strings.Join(parts, ", "))
}

// supersede bars one of a restored folder's predecessors. The restored folder learns of them first, so that no barred
// one misses a withdrawal.
func supersede(dir, restored string, olders []string) error {
	if err := disk.Replace(filepath.Join(restored, supersedesFile), []byte(strings.Join(olders, "\n")+"\n"), 0o600); err != nil {
		return err
	}
	mark := filepath.Join(dir, supersededFile)
	// Earlier successors stay listed, so that undoing this restore cannot bring back a folder that they have barred.
	earlier := slices.DeleteFunc(foldersIn(mark), func(next string) bool { return !slices.Contains(olders, next) })
	return disk.Replace(mark, []byte(strings.Join(append(earlier, restored), "\n")+"\n"), 0o600)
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
		if err := supersede(dir, place, olders); err != nil {
			notes = append(notes, fmt.Sprintf("WARNING: never use %s again, which could not be marked as superseded: %v", dir, err))
		} else {
			notes = append(notes, dir+" has the same ledger, and refuses all further use")
		}
	}
	return notes
}
