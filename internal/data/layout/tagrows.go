package layout

import (
	"io/fs"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/table"
	"github.com/dploda/dploda/internal/system/safeguard"
)

// The values of Table.Tag.
const (
	SeriesInstanceUID = "SeriesInstanceUID"
	StudyInstanceUID  = "StudyInstanceUID"
	AccessionNumber   = "AccessionNumber"
	PatientID         = "PatientID"
)

// RowTags begin with the narrowest.
var RowTags = []string{SeriesInstanceUID, StudyInstanceUID, AccessionNumber, PatientID}

// NamesGroups reports whether each row names several images: those of a folder or a case, or those with a value of a tag.
func (t Table) NamesGroups() bool { return t.Folder > 0 || t.Tag != "" || t.Match == ByCase }

// Groups indexes the images for a table that NamesGroups.
func (t Table) Groups(dir datadir.Dir, images []string) Groups {
	if t.Tag != "" {
		return GroupByTag(images, ReadTags(dir, images), t.Tag)
	}
	if t.Match == ByCase {
		return GroupByCase(images)
	}
	return GroupByFolder(images, t.Folder)
}

// GroupByTag indexes DICOM files by one of RowTags. Files of two patients never share a group, even where they share the
// value, so that Check finds a row that fits both. A group is called after its first file.
func GroupByTag(images []string, tags []codec.Tags, keyword string) Groups {
	g := Groups{map[string][]int{}, map[string][]string{}}
	names := map[[2]string]string{}
	for i, t := range tags {
		value := valueOf(t, keyword)
		if value == "" {
			continue
		}
		key := [2]string{t.Patient, value}
		if names[key] == "" {
			names[key] = images[i]
			g.add(value, images[i])
		}
		g.Images[names[key]] = append(g.Images[names[key]], i)
	}
	return g
}

func valueOf(t codec.Tags, keyword string) string {
	switch keyword {
	case SeriesInstanceUID:
		return t.Series
	case StudyInstanceUID:
		return t.Study
	case AccessionNumber:
		return t.Accession
	}
	return t.Patient
}

// ReadTags returns the DICOM tags of some files, read on all cores. Those of other files are empty.
func ReadTags(dir datadir.Dir, files []string) []codec.Tags {
	all := make([]codec.Tags, len(files))
	var taken atomic.Int64
	var readers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		readers.Go(func() {
			for i := int(taken.Add(1) - 1); i < len(files); i = int(taken.Add(1) - 1) {
				_ = safeguard.Contain(func() error { // decoding the file will say what is wrong with it
					all[i] = tagsOf(dir, files[i])
					return nil
				})
			}
		})
	}
	readers.Wait()
	return all
}

func tagsOf(dir datadir.Dir, name string) codec.Tags {
	if info, err := fs.Stat(dir.FS, name); err != nil || !info.Mode().IsRegular() {
		return codec.Tags{}
	}
	file, err := dir.Open(name)
	if err != nil {
		return codec.Tags{}
	}
	defer file.Close()
	tags, _ := codec.ReadTags(file)      // decoding it will say what is wrong
	if !utf8.ValidString(tags.Patient) { // of another character set: different bytes stay different
		tags.Patient = strconv.QuoteToASCII(tags.Patient)
	}
	tags.Patient = table.Clean(tags.Patient)
	return tags
}
