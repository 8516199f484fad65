package privacy

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"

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

// declared is what a statement and its ledger say of the files beside the statement.
type declared struct {
	list     *FileList     // nil in a statement of a release that listed no files
	recorded []ledger.Hash // the lists that the ledger has of the run
	run      *Statement    // nil unless the statement is that of one run
}

// compareList holds the folder against its list of files, and that list against the ledger's record of it.
func (v *Verification) compareList(folder string, stated declared) error {
	list, err := sums.Read(folder)
	if errors.Is(err, fs.ErrNotExist) {
		v.lackList(folder, stated)
		return nil
	}
	if err != nil {
		return err
	}
	hash := ledger.Hash(list.Hash())
	v.List = hash.String()
	d, err := list.Compare(folder)
	if err != nil {
		return err
	}
	d.Extra = slices.DeleteFunc(d.Extra, func(name string) bool { return v.mayLieBeside(filepath.Join(folder, name)) })
	v.addDifferences(d, len(list))

	v.ListInLedger = slices.Contains(stated.recorded, hash)
	if !v.ListInLedger && stated.run != nil {
		v.MadeBy = stated.run.madeFrom(folder, list)
	}
	found := "sha256 " + v.List + ", as the ledger has it"
	switch {
	case v.ListInLedger:
	case v.MadeBy != "", stated.recorded == nil && (stated.list == nil || !stated.list.InLedger):
		v.Unchecked = append(v.Unchecked, sums.File+" itself (sha256 "+v.List+")")
		return nil
	case stated.recorded == nil:
		found = "this ledger has no list of the run's files: export it again, once the run is complete"
	default:
		found = "sha256 " + stated.recorded[len(stated.recorded)-1].String()
	}
	v.Checks = append(v.Checks, Check{sums.File, "sha256 " + v.List, found, v.ListInLedger})
	return nil
}

// lackList judges a folder that has no list. A reviewer may have been given the statement alone, and may keep it among
// files of their own. But a list that is declared must be there as soon as anything else of the folder is.
func (v *Verification) lackList(folder string, stated declared) {
	if stated.list == nil && stated.recorded == nil {
		v.Unchecked = append(v.Unchecked, "images, reports and any added file (an earlier release listed no files)")
		return
	}
	parts := []string{"report.json", "report.html", "samples.npz", "images", sampledFile, "shares.json", ComparisonResults, "model_index.json", "adapter_config.json"}
	if stated.run != nil {
		parts = slices.AppendSeq(parts, maps.Keys(stated.run.Files))
	}
	if hasAny(folder, parts...) {
		v.missList()
		return
	}
	v.alone = true
	v.Unchecked = append(v.Unchecked, "images, reports and any added file ("+sums.File+" is not beside the statement)")
}

func (v *Verification) missList() {
	v.Checks = append(v.Checks, Check{sums.File, "a list of them", sums.File + " is missing: it was removed, or the folder was not finished", false})
}

// requireAlone fails unless a folder without its declared list holds nothing but the statement. Whoever names a
// folder asks about all that is in it.
func (v *Verification) requireAlone(folder string) error {
	d, err := sums.List{}.Compare(folder)
	if err != nil {
		return err
	}
	other := func(name string) bool {
		return name != statementFile && name != statementTextFile && !v.mayLieBeside(filepath.Join(folder, name))
	}
	if slices.ContainsFunc(d.Extra, other) {
		v.missList()
	}
	return v.conclude()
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

// verifyFiles checks a folder against its list, and its models against its statement, without a ledger.
func verifyFiles(folder string) (*Verification, error) {
	if !hasAny(folder, sums.File) {
		return nil, errNoList(folder)
	}
	v := &Verification{Statement: folder, Unchecked: []string{"the statement's figures"}}
	if err := v.compareList(folder, declared{}); err != nil {
		return nil, err
	}
	var stated Statement
	peek(filepath.Join(folder, statementFile), &stated)
	if err := v.compareFiles(folder, stated.Files); err != nil {
		return nil, err
	}
	return v, v.conclude()
}

func errNoList(folder string) error {
	if inner := innerShare(folder); inner != "" {
		return fmt.Errorf("%s has no %s, but %s has: name that folder", folder, sums.File, inner)
	}
	return fmt.Errorf("%s has no %s: it is no share, or its run has not finished, or its list was removed, or an earlier "+
		"release made it, whose statement can be verified with --ledger", folder, sums.File)
}

// innerShare returns a subfolder that has a list, as when an archive was unpacked into a folder of its own, or "".
func innerShare(folder string) string {
	entries, _ := disk.Entries(folder) // A folder that cannot be read has none.
	for _, entry := range entries {
		if disk.Exists(folder, entry.Name(), sums.File) {
			return filepath.Join(folder, entry.Name())
		}
	}
	return ""
}
