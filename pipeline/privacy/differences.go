package privacy

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/format/sums"
)

// checkFiles is the name of the check that holds a folder against its list.
const checkFiles = "files"

// addDifferences reports how a folder differs from its list of so many files.
func (v *Verification) addDifferences(d *sums.Differences, files int) {
	listed := fmt.Sprintf("the %d of %s, and no other", files, sums.File)
	faults := slices.Concat(
		some("extra", d.Extra), some("missing", d.Missing), some("changed", d.Changed),
		some("renamed or moved", d.Renamed), some("Git LFS pointers", d.Pointers))
	if faults == nil {
		v.words(checkFiles, listed, listed)
	} else {
		v.words(checkFiles, listed, strings.Join(faults, "; "))
	}
	if len(d.LineEnds) > 0 {
		v.Journey = append(v.Journey, some("the listed text with other line ends, as git on Windows writes them", d.LineEnds)...)
	}
	for _, by := range slices.Sorted(maps.Keys(d.Traces)) {
		v.Journey = append(v.Journey, some("added by "+by+", and not checked", d.Traces[by])...)
	}
	v.mishaps = append(v.mishaps, mishaps(d)...)
	v.altered = v.altered || len(d.Changed) > 0 || slices.ContainsFunc(d.Extra, func(name string) bool { return !sums.IsCache(name) })
}

// mishaps gives the usual cause and the remedy of those differences that a folder can get on its way.
func mishaps(d *sums.Differences) []string {
	var causes []string
	if len(d.Pointers) > 0 {
		causes = append(causes, "git has left pointers in the place of large files: "+sums.PointerRemedy)
	}
	if len(d.Missing) > 0 {
		causes = append(causes, "files are missing, as after a download of only some, or one that ended early: copy the whole folder again")
	}
	if len(d.Renamed) > 0 {
		causes = append(causes, "files have their listed content under other names, as when a zip archive is unpacked with another character set: "+
			"unpack it with a program that reads UTF-8 names, or move them back")
	}
	if slices.ContainsFunc(d.Extra, sums.IsCache) {
		causes = append(causes, "Windows, Python or an unfinished download from the Hugging Face Hub has left a cache among the files: delete the extra ones")
	}
	return causes
}

// IncompleteCopyError is the error of a verification in which nothing is wrong but what can happen to a folder on its
// way. It is an ErrNotVerified.
type IncompleteCopyError struct {
	Causes []string // each with its remedy
}

func (e *IncompleteCopyError) Error() string {
	return "this copy of the folder cannot be verified, though no file's content was altered: " + strings.Join(e.Causes, "; and ")
}

func (e *IncompleteCopyError) Unwrap() error { return ErrNotVerified }

// AlteredFolderError is the error of a verification in which nothing is wrong but that files were added or changed. It
// is an ErrNotVerified.
type AlteredFolderError struct {
	FiguresChecked bool // against a ledger
}

func (e *AlteredFolderError) Error() string {
	const text = "the folder's files are not those of its list, and no ε covers one that is extra or changed"
	if e.FiguresChecked {
		return "the statement's figures agree with the ledger, but " + text
	}
	return text
}

func (e *AlteredFolderError) Unwrap() error { return ErrNotVerified }

// onlyMishaps reports whether the mishaps explain every check that does not hold.
func (v *Verification) onlyMishaps() bool {
	return len(v.mishaps) > 0 && !v.altered && v.onlyFilesDiffer()
}

// onlyFilesDiffer reports whether every check holds but that of a folder against its list.
func (v *Verification) onlyFilesDiffer() bool {
	return !slices.ContainsFunc(v.Checks, func(c Check) bool { return !c.Holds && !strings.HasSuffix(c.What, checkFiles) })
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
