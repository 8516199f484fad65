package dataset

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/dploda/dploda/internal/data/archive"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
)

// Unlabelled are the images of somebody who has a run's settings for reading, but not its layout. All have the one class "".
// Their Names are their paths in the folder, or their indices in an array.
type Unlabelled struct {
	*Opened
	// Others are the files that are no images, but for notes, tables and hidden files.
	Others []string
	// Photos are the PNG and JPEG files that were passed over, since they lie among the DICOM files that the settings are for.
	Photos []string
	// Empty are the studies or patients of which nothing was read, where answers are for those.
	Empty []EmptyStudy
	// SharedAccessions are the accession numbers of several studies, which are therefore named by their UIDs.
	SharedAccessions []string
	// Series say which kinds of DICOM series were found and read, if there are several.
	Series problem.Notes
	// DepthLast is the shape of a volume in an array whose last axis is so short that it may be the depth; nil without one.
	DepthLast []int
	// Inverted is the number of images that were inverted for Foreign.LowestIsWhite.
	Inverted int

	listed []string
	tagged []taggedFile // set by keepDICOM
}

// OpenUnlabelled reads what lies at s.Folder, by the code that reads a run's images. That may be an image file, an archive,
// an array as .npy or .npz, or a folder of image files or else of one .npy file for each image. Of the Layout, only the
// settings that choose slices and series count. Without SkipDICOM it skips the kinds of files that a survey would propose.
//
// A file that cannot be used gives an *UnusableError, unless s.LeaveOut is set.
func (s Source) OpenUnlabelled(f Foreign) (*Unlabelled, error) {
	s.Layout.FollowLinks = true
	s.foreign = &foreignReader{Foreign: f}
	u, err := s.openUnlabelled()
	if u != nil {
		u.Inverted = int(s.foreign.inverted.Load())
		u.DepthLast = s.foreign.depthLast
	}
	return u, err
}

// IsArrayFile reports whether a path is that of a .npy or .npz file.
func IsArrayFile(file string) bool {
	info, err := os.Stat(file)
	return err == nil && !info.IsDir() && slices.Contains([]string{".npy", ".npz"}, filepath.Ext(file))
}

func (s Source) openUnlabelled() (*Unlabelled, error) {
	if IsArrayFile(s.Folder) {
		o, err := s.openBatch()
		return &Unlabelled{Opened: o}, err
	}
	dir, files, err := s.filesAtFolder()
	if err != nil {
		return nil, err
	}
	u := new(Unlabelled)
	l := &layout.Listing{Dir: dir, Classes: []string{""}}
	var arrays []string
	for _, file := range files {
		switch {
		case path.Ext(file.Path) == ".npy":
			arrays = append(arrays, file.Path)
		case !datadir.MayBeImage(file.Path):
		case isOtherFile(dir, file):
			u.Others = append(u.Others, file.Path)
		default:
			l.Images = append(l.Images, file)
		}
	}
	if len(l.Images) == 0 {
		defer dir.Close() // as decodeListing does otherwise
		u.Opened, err = s.openArrayFiles(dir, arrays)
		return u, err
	}
	u.listed = layout.Paths(l.Images)
	u.keepDICOM(s, l)
	if err := u.surveyDICOM(&s, *l); err != nil {
		dir.Close()
		return nil, err
	}
	u.Opened, err = s.decodeListing(Train, func() (*layout.Listing, error) { return l, nil })
	if err != nil {
		return nil, err
	}
	return u, u.findEmptyStudies(s.AnswerFor)
}

// surveyDICOM fills in the kinds of files to skip, and notes the kinds of series. It refuses those that leave nothing to
// read, or that would be mixed in one answer unasked.
func (u *Unlabelled) surveyDICOM(s *Source, l layout.Listing) error {
	l.Images = slices.Clone(l.Images)
	found := Found{Layout: s.Layout}
	found.selectDICOM(&l)
	if len(s.Layout.SkipDICOM) == 0 {
		s.Layout.SkipDICOM = append(found.SkipDICOM, codec.NonImage)
	}
	mixes := len(s.Layout.Series) == 0 && s.AnswerFor != "" && s.AnswerFor != ForVolume
	for _, question := range found.Questions {
		if !problem.MixedSeries.In(question) {
			continue
		}
		if mixes || len(l.Images) == 0 {
			return question
		}
		u.Series = append(u.Series, question)
	}
	for _, remark := range found.Remarks {
		if problem.SeriesRead.In(remark) {
			u.Series = append(u.Series, remark)
		}
	}
	return nil
}

// filesAtFolder lists a folder or an archive, or else the one file that s.Folder names.
func (s Source) filesAtFolder() (datadir.Dir, []datadir.File, error) {
	info, err := os.Stat(s.Folder)
	if err != nil {
		return datadir.Dir{}, nil, err
	}
	if !info.IsDir() && !archive.IsArchive(s.Folder) {
		folder := filepath.Dir(s.Folder)
		file := datadir.File{Path: filepath.Base(s.Folder)}
		if !info.Mode().IsRegular() {
			file.Unusable = datadir.NotRegular
		}
		return datadir.Dir{FS: os.DirFS(folder), Where: folder, Volumes: s.Layout.Slices.Count > 0}, []datadir.File{file}, nil
	}
	dir, err := layout.Open(s.Layout, s.Folder)
	if err != nil {
		return datadir.Dir{}, nil, err
	}
	files, err := dir.Files()
	if err != nil {
		dir.Close()
		return datadir.Dir{}, nil, err
	}
	return dir, files, nil
}

// isOtherFile reports whether a file is plainly no image. One that cannot be opened may be one.
func isOtherFile(dir datadir.Dir, f datadir.File) bool {
	if f.Unusable != "" {
		return f.Unusable == datadir.NotRegular
	}
	if codec.FormatOf(dir.FS, f.Path) != nil {
		return false
	}
	file, err := dir.Open(f.Path)
	if err != nil {
		return false
	}
	file.Close()
	return true
}

// ErrNoImage continues a sentence that begins with the folder.
var ErrNoImage = errors.New("has no image that can be used")

// Skipped returns the DICOM files that were not read for their kind.
func (u *Unlabelled) Skipped() []string { return u.skipped }

// Unread returns all image files that gave no image, with the slices that were passed over.
func (u *Unlabelled) Unread() []string {
	read := make(map[string]bool, len(u.Names))
	for _, name := range u.Names {
		read[name] = true
	}
	return slices.DeleteFunc(slices.Clone(u.listed), func(file string) bool { return read[file] })
}

// Blanked reports whether the window has left nothing to see of an image.
func (u *Unlabelled) Blanked(image int) bool { return u.flags[image]&flagBlanked != 0 }

// Partial reports whether an image's file holds further volumes, which were not read.
func (u *Unlabelled) Partial(image int) bool { return u.flags[image]&flagPartial != 0 }
