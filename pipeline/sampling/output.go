package sampling

import (
	"archive/zip"
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dploda/dploda/internal/data/images"
	"github.com/dploda/dploda/internal/format/terminal"
	"github.com/dploda/dploda/internal/phase/parts"
	"github.com/dploda/dploda/internal/phase/sampler"
	"github.com/dploda/dploda/internal/system/disk"
	"github.com/dploda/dploda/internal/system/watch"
	"github.com/dploda/dploda/pipeline/results"
)

// People annotate, edit and add to a sampled folder before it grows. Images and the data set card that
// they have changed stay. Archives and tables must describe all images, so changed ones are refused.

// outputs are what the formats write.
func outputs(s *results.Sampled) (names []string) {
	for _, format := range s.Formats {
		names = append(names, formatFile[format])
		if format == FormatFolder && s.Sequences != nil {
			names = append(names, images.SequencesFolder)
		}
		switch {
		case format == FormatYOLO:
			names = append(names, images.YOLOFile)
		case format != FormatFolder || s.Regions.Empty():
		case s.Regions.Boxes:
			names = append(names, images.BoxesCSV, images.PairsFile)
		default:
			names = append(names, images.MasksFolder, images.PairsFile)
		}
	}
	return names
}

var (
	// folders have a file for each image, and are merged into what is there.
	folders = []string{imagesFolder, images.MasksFolder, images.SequencesFolder, images.YOLOFolder, png16Folder, dicomFolder}
	// regionTables lie beside them.
	regionTables = []string{images.BoxesCSV, images.PairsFile, images.COCOFile, images.YOLOFile}
)

// archives are the files that are made from the pixels, and replaced whole.
func (f *sampling) archives(g *sampler.Generator) []string {
	names := slices.DeleteFunc(outputs(f.Sampled), func(name string) bool { return slices.Contains(folders, name) || slices.Contains(regionTables, name) })
	if (g.Metadata() != nil || g.LabelSize() > 0 || g.Regions() != nil) && !slices.Contains(names, npzFile) && !slices.Contains(names, rgbFile) {
		names = append(names, labelsFile)
	}
	return names
}

func (f *sampling) regionTables() []string {
	return slices.DeleteFunc(outputs(f.Sampled), func(name string) bool { return !slices.Contains(regionTables, name) })
}

func (f *sampling) tables() (names []string) {
	if !slices.Contains(f.Formats, FormatFolder) {
		return nil
	}
	for _, table := range images.FolderTables {
		names = append(names, imagesFolder+"/"+table)
	}
	return append(names, f.regionTables()...)
}

// checkOutput refuses a file that is in the way, before any image is drawn. known is nil in a new folder.
func (f *sampling) checkOutput(known *results.Sampled) error {
	out, err := disk.OpenOutput(f.path)
	switch {
	case err != nil:
		return err
	case known == nil:
		return out.Claim(f.path) // an empty record tells this folder from an earlier release's
	case known.Complete && disk.Exists(f.path, parts.PreviewFile):
		return disk.InTheWay(filepath.Join(f.path, parts.PreviewFile))
	}
	g, err := f.generator(known)
	if err != nil {
		return err
	}
	earlier := &sampling{Sampled: known, path: f.path, statement: f.statement}
	if !disk.Exists(f.path, disk.RecordFile) {
		err = earlier.adopt(out, g)
	} else {
		err = out.Claim(f.path, slices.DeleteFunc(earlier.archives(g), func(name string) bool { return !cutShort(filepath.Join(f.path, name)) })...)
	}
	names := append(f.archives(g), f.regionTables()...)
	if slices.Contains(f.Formats, FormatFolder) && g.Metadata() != nil {
		names = append(names, imagesFolder+"/"+images.MetadataCSV)
	}
	return cmp.Or(err, out.Check(names...))
}

// adopt records the files of a folder that has no record, as a stored one may. Archives
// count by their names. Tables and card, which people edit, are computed again.
func (f *sampling) adopt(out *disk.Output, g *sampler.Generator) error {
	written := *f.Sampled
	if f.Kept > 0 {
		truncate(&written, f.Kept)
	}
	then := &sampling{Sampled: &written, path: f.path, statement: f.statement}
	return out.Prepare(func(staging string) error {
		if err := cmp.Or(images.WriteTables(filepath.Join(staging, imagesFolder), then.layout(g)), writeRegions(staging, then.layout(g), &written), then.writeCard(staging, g)); err != nil {
			return err
		}
		return cmp.Or(out.Claim(f.path, f.archives(g)...), out.Claim(staging, append(f.tables(), results.DatasetCardFile)...))
	})
}

// cutShort reports a zip or Parquet file that lacks its end, as after a copy that was interrupted.
func cutShort(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd)
	has := func(magic string, at int64) bool {
		found := make([]byte, len(magic))
		_, err := file.ReadAt(found, at)
		return err == nil && string(found) == magic
	}
	_, err = zip.NewReader(file, size)
	return has("PK\x03\x04", 0) && err != nil || has("PAR1", 0) && !has("PAR1", size-4)
}

// install moves the staged files to their places.
func (f *sampling) install(out *disk.Output, staging string, g *sampler.Generator, obs watch.Observer) error {
	names := append(f.archives(g), f.tables()...)
	if out.Check(results.DatasetCardFile) == nil {
		names = append(names, results.DatasetCardFile)
	} else if disk.Exists(staging, results.DatasetCardFile) {
		obs.Note(filepath.Join(f.path, results.DatasetCardFile) + " is not as dploda wrote it, and stays: its counts of images may be out of date")
	}
	if !slices.Contains(names, labelsFile) { // a format that was added may have them now
		if err := out.Remove(labelsFile); err != nil {
			return err
		}
	}
	if err := out.Install(names...); err != nil {
		return err
	}
	if err := mergeFolders(staging, f.path, obs); err != nil {
		return err
	}
	return disk.SyncFolder(f.path)
}

// mergeFolders moves the staged folders' files into those of out, and tells which it has left as they are.
func mergeFolders(staging, out string, obs watch.Observer) error {
	for _, name := range folders {
		if !disk.Exists(staging, name) {
			continue
		}
		differ, err := disk.Merge(filepath.Join(staging, name), filepath.Join(out, name))
		if err != nil {
			return err
		}
		if len(differ) > 0 {
			obs.Note(terminal.Harmless(fmt.Sprintf("kept %s that dploda would write otherwise, such as %s", terminal.Count(len(differ), strings.TrimSuffix(name, "s")+" file"), differ[0])))
		}
	}
	return nil
}

// ownPart matches what a sampling puts into the parts' folder.
var ownPart = regexp.MustCompile(`^(lock|shard-\d+-of-\d+|\.tmp-.*|.*\.dploda)$`).MatchString
