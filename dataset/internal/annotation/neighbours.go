package annotation

import (
	"errors"
	"fmt"

	"github.com/dploda/dploda/dataset/internal/archive"
)

// One unit's files and records must change nothing that is read of another. So an image's marks follow from
// the files and records that Locate gives it, and from nothing else. Whatever could change which those are, or
// what they mean, is a conflict, and CheckSharing sees to it that no two units are given the same.

// A conflict refuses a run even where unusable images are left out.
type conflict struct{ error }

// IsConflict reports whether another image's files or records may have caused an error.
func IsConflict(err error) bool { return errors.As(err, new(conflict)) }

// CheckSharing refuses a file or record that an image of unitOf takes beside an image of another unit: it would
// count for both, and be protected for one. images are all of the folder, also those that are not read.
func (r *Reader) CheckSharing(images []string, unitOf map[string]int) error {
	type part struct {
		file   string
		record *record
	}
	takers, files := map[part]string{}, map[string]bool{}
	for image := range unitOf {
		takers[part{file: image}] = image
	}
	for _, image := range images {
		l, _ := r.Locate(image) // without one, nothing is shared
		unit, read := unitOf[image]
		for i, file := range l.Files {
			p, what := part{file: file}, file
			if l.records != nil {
				if p.record = l.records[i]; p.record == ambiguous { // a conflict for an image that is read
					continue
				}
				what = p.record.name + " in " + file
			}
			other, taken := takers[p]
			otherUnit, otherRead := unitOf[other]
			if taken && (read != otherRead || unit != otherUnit) {
				return fmt.Errorf("%s and %s take the same annotation, %s, and are not of one unit: give each its own, by a name or path that tells them apart, make them one unit, or name one in data.ignore", other, image, what)
			}
			takers[p], files[file] = image, true
		}
	}
	if mounted, ok := r.dir.FS.(archive.FS); ok {
		for file := range mounted.Overwritten() {
			if files[file] {
				return fmt.Errorf("the archives hold two different files called %s, and one hides the other: unpack them and keep the right one", file)
			}
		}
	}
	return nil
}
