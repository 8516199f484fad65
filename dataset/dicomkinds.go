package dataset

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/format/terminal"
)

var photoEnding = regexp.MustCompile(`(?i)\.(png|jpe?g)$`)

// dicomFiles returns the DICOM files of a listing, with their tags. Unless slices are declared, names that end like
// photographs are trusted, since no image then depends on another.
func dicomFiles(l *layout.Listing) []taggedFile {
	files := layout.Paths(l.Images)
	if !l.Volumes {
		files = slices.DeleteFunc(files, photoEnding.MatchString)
	}
	return slices.DeleteFunc(readTags(l, files), func(f taggedFile) bool { return f.Kind == "" })
}

// skipKinds removes the DICOM files from a listing that a layout passes over, each for its own tags and row alone. It returns
// the usable ones that stay, and the paths of those that go.
func skipKinds(l *layout.Listing, files []taggedFile, y layout.Layout) ([]taggedFile, []string) {
	var kept []taggedFile
	var skipped []string
	chosen := seriesChooser(y.Series)
	index := make(map[string]int, len(files))
	for i, f := range files {
		index[f.file] = i
	}
	rest := make([]datadir.File, 0, len(l.Images))
	for _, f := range l.Images {
		i, dicom := index[f.Path]
		// A table of series chooses among them.
		unlisted := y.Table.Tag == layout.SeriesInstanceUID && f.Unusable == layout.NoRow
		if dicom && (slices.Contains(y.SkipDICOM, files[i].Kind) || !chosen(files[i]) || unlisted) {
			skipped = append(skipped, f.Path)
			continue
		}
		if rest = append(rest, f); dicom && f.Unusable == "" {
			kept = append(kept, files[i])
		}
	}
	l.Images = rest
	return kept, skipped
}

// proposeSkipped keeps acquired images, and the kind that is the best that most patients have. It names all
// other kinds, found or not, since a config is public. others counts the files of other formats.
func proposeSkipped(files []taggedFile, others int) (kinds []string, question error) {
	best := map[string]int{}
	for _, f := range files {
		patient, rank := cmp.Or(f.Patient, f.Study, f.file), slices.Index(codec.Kinds, f.Kind)
		if before, ok := best[patient]; f.Kind != codec.NonImage && (!ok || rank < before) {
			best[patient] = rank
		}
	}
	votes := make([]int, len(codec.Kinds))
	for _, rank := range best {
		votes[rank]++
	}
	main, few := slices.Index(votes, slices.Max(votes)), min((len(best)+others)/10, 5)
	if len(best)+few <= others || len(best) == 0 {
		return nil, nil
	}
	kinds = slices.DeleteFunc(slices.Clone(codec.Kinds[1:]), func(kind string) bool { return kind == codec.Kinds[main] })
	if 10*votes[main] < 9*len(best) || len(best) < others+few {
		question = problem.MixedDICOM.Errorf("patients differ in the kinds of their files, of which those in DICOM are %s: say with --skip-dicom (data.skip_dicom) which kinds are not trained on, such as --skip-dicom %s, or none",
			countKinds(files, codec.Kinds), strings.Join(kinds, ","))
	}
	return kinds, question
}

// countKinds lists the files of some kinds, with an example of each; "" if there are none.
func countKinds(files []taggedFile, kinds []string) string {
	var parts []string
	for _, kind := range kinds {
		var found Examples
		for _, f := range files {
			found.addIf(f.Kind == kind, f.file)
		}
		if found.Count > 0 {
			parts = append(parts, fmt.Sprintf("%s (%s, such as %s)", kind, terminal.Count(found.Count, "file"), found.First))
		}
	}
	return layout.Joined(parts)
}

func aboutSkipped(files []taggedFile, kinds []string) problem.Notes {
	if found := countKinds(files, kinds); found != "" {
		if strings.Contains(found, "segmentation (") {
			found += "; the synthetic images will come without masks"
		}
		return problem.Notes{problem.SkippedDICOM.New("not trained on, for their DICOM tags (data.skip_dicom): " + found)}
	}
	return nil
}

// selectDICOM leaves the files in a surveyed listing that a run would read, and notes how it chose them.
func (f *Found) selectDICOM(l *layout.Listing) []series {
	files := dicomFiles(l)
	if len(f.SkipDICOM) == 0 {
		var question error
		if f.SkipDICOM, question = proposeSkipped(files, len(l.Images)-len(files)); question != nil {
			f.Questions = append(f.Questions, question)
		}
	}
	f.Remarks = append(f.Remarks, aboutSkipped(files, f.SkipDICOM)...)
	kept, _ := skipKinds(l, files, f.Layout)
	all := seriesOf(kept)
	f.askOfSeries(files, all)
	pickSlices(l, all, f.Slices, nil)
	return all
}
