package privacy

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/dp/ledger"
	"github.com/dploda/dploda/internal/format/sums"
	"github.com/dploda/dploda/internal/system/disk"
)

// FileList is what a statement says of the list of all files beside it.
type FileList struct {
	Name string `json:"name"`
	// InLedger is false where the ledger could not record the list's hash, as in a run that was finished away from it.
	InLedger bool `json:"in_ledger"`
}

// NewFileList returns the FileList of a folder that is being written.
func NewFileList(inLedger bool) *FileList { return &FileList{sums.File, inLedger} }

func hasAny(folder string, names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return disk.Exists(folder, name) })
}

// isShare tells a run's own share from what `sample` and `export` make of it, which has a copy of its statement.
func isShare(folder string) bool {
	return hasAny(folder, "report.json", "report.html") || hasAny(folder, "samples.npz", "images") && !hasAny(folder, "sample.json")
}

// compareList holds the folder against its list of files, and a run's share against the hashes that its ledger has
// recorded. stated is nil in a statement of an earlier release.
func (v *Verification) compareList(folder string, stated *FileList, recorded []ledger.Hash) error {
	list, err := sums.Read(folder)
	if errors.Is(err, fs.ErrNotExist) {
		switch handedOut := isShare(folder) || hasAny(folder, "sample.json", "shares.json", ComparisonResults); {
		case stated == nil && recorded == nil:
			v.Unchecked = append(v.Unchecked, "images, reports and any added file (an earlier release listed no files)")
		case handedOut:
			v.Checks = append(v.Checks, Check{"files", "a list of them", sums.File + " is missing", false})
		default: // a reviewer may have been given the statement alone
			v.Unchecked = append(v.Unchecked, "images, reports and any added file ("+sums.File+" is not beside the statement)")
		}
		return nil
	}
	if err != nil {
		return err
	}
	hash := ledger.Hash(list.Hash())
	v.List = hash.String()
	extra, missing, changed, err := list.Compare(folder)
	if err != nil {
		return err
	}
	extra = slices.DeleteFunc(extra, func(name string) bool { return v.mayLieBeside(filepath.Join(folder, name)) })
	listed := fmt.Sprintf("the %d of %s, and no other", len(list), sums.File)
	differences := slices.Concat(some("extra", extra), some("missing", missing), some("changed", changed))
	if differences == nil {
		v.words("files", listed, listed)
	} else {
		v.words("files", listed, strings.Join(differences, "; "))
	}
	found := "sha256 " + v.List + ", as the ledger has it"
	switch {
	case !isShare(folder) || recorded == nil && (stated == nil || !stated.InLedger):
		v.Unchecked = append(v.Unchecked, sums.File+" itself (sha256 "+v.List+")")
		return nil
	case recorded == nil:
		found = "this ledger has no list of the run's files: export it again, once the run is complete"
	case !slices.Contains(recorded, hash):
		found = "sha256 " + recorded[len(recorded)-1].String()
	}
	v.Checks = append(v.Checks, Check{sums.File, "sha256 " + v.List, found, slices.Contains(recorded, hash)})
	return nil
}

// some names the first of the files that differ in one way.
func some(how string, names []string) []string {
	const named = 5
	if len(names) > named {
		names = append(names[:named:named], fmt.Sprintf("and %d more", len(names)-named))
	}
	if len(names) == 0 {
		return nil
	}
	return []string{how + ": " + strings.Join(names, ", ")}
}

var hubName = regexp.MustCompile(`^hf:[!-~]{1,300}$`)

// mayLieBeside reports the files that are added to a folder for dploda's own use: an exported ledger, and the name of
// the base, which Python's save writes. It goes by their content, so that nothing else can hide under their names.
func (v *Verification) mayLieBeside(path string) bool {
	if filepath.Base(path) == ".dploda-base" {
		content, err := disk.ReadRegular(path, 1<<10)
		return err == nil && hubName.Match(content)
	}
	if filepath.Ext(path) != filepath.Ext(LedgerFile) && path != filepath.Clean(v.Ledger) {
		return false
	}
	events, err := ReadLedger(path)
	if err == nil {
		_, err = ledger.Verify(events)
	}
	return err == nil
}

// verifyFiles checks a folder against its list, without a ledger.
func verifyFiles(folder string) (*Verification, error) {
	if !hasAny(folder, sums.File) {
		return nil, fmt.Errorf("%s has no %s: it is no share, or its list was removed, or an earlier release made it, "+
			"whose statement can be verified with --ledger", folder, sums.File)
	}
	v := &Verification{Statement: folder, Unchecked: []string{"the statement's figures"}}
	if err := v.compareList(folder, nil, nil); err != nil {
		return nil, err
	}
	return v, v.conclude()
}
