package annotation

import (
	"errors"
	"fmt"
	"sync"

	"github.com/dploda/dploda/internal/data/archive"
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
	possible := sync.OnceValue(r.possibleFiles)
	for image := range unitOf {
		takers[part{file: image}] = image
	}
	for _, image := range images {
		l, err := r.Locate(image)
		unit, read := unitOf[image]
		if err != nil && r.movable {
			if file := r.displaced(image, possible()); file != "" {
				return fmt.Errorf("%s may have its annotation in %s, depending on where the paths in the archives begin: unpack them, or give dploda init --archives folders (data.archives)", image, file)
			}
		}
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

// possibleFiles are the files of the format in archives, by each path that other files could give them.
func (r *Reader) possibleFiles() map[string]string {
	files := map[string]string{}
	for _, f := range r.dir.ReadableFiles() {
		for _, at := range r.dir.FS.(archive.FS).PossiblePaths(f.Path) {
			if r.format.shared != nil {
				files[at] = f.Path
			} else if FormatOf(at) == r.spec.Format {
				files[StemOf(at)] = f.Path
			}
		}
	}
	return files
}

// displaced is the file that an image without an annotation would take, if archives were mounted otherwise; else "".
func (r *Reader) displaced(image string, possible map[string]string) string {
	for _, p := range r.places {
		own, fits := p.of(Stem(image))
		for _, other := range r.dir.FS.(archive.FS).PossiblePaths(image) {
			at, ok := p.of(Stem(other))
			file := possible[at]
			// Where the place fits as it is, only the annotation can have moved.
			if ok && file != "" && file != image && (!fits || r.format.shared == nil && at == own || r.format.shared != nil && file != own) {
				return file
			}
		}
	}
	return ""
}
