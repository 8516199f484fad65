package dataset

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/annotation"
	"github.com/dploda/dploda/internal/data/attributes"
	"github.com/dploda/dploda/internal/data/cache"
	"github.com/dploda/dploda/internal/data/codec"
	"github.com/dploda/dploda/internal/data/datadir"
	"github.com/dploda/dploda/internal/data/layout"
	"github.com/dploda/dploda/internal/data/problem"
	"github.com/dploda/dploda/internal/data/regions"
	"github.com/dploda/dploda/internal/data/spool"
	"github.com/dploda/dploda/internal/data/survey"
	"github.com/dploda/dploda/internal/format/terminal"
)

// Source says where labelled images come from and what is made of them.
type Source struct {
	Kind   string // KindFolder and so on
	Folder string
	// Images and Labels are files in Folder that take the place of the kind's
	// own names for the training split: in pairs or, for npz, one archive alone.
	Images, Labels []string
	// Classes are the declared names. With nil ones the classes are those that
	// occur, which tells which occur: that is for public data.
	Classes []string
	Layout  layout.Layout // of KindFolder
	// Annotations are the masks or boxes of KindFolder or KindNPZ; nil: none are read.
	Annotations *annotation.Spec
	Transform   Transform
	// AnswerFor says which images form a Study: ForVolume and so on, or a pattern as in Grouping.Pattern. With "" each is its own.
	AnswerFor string
	// LeaveOut leaves out the files that cannot be used, each for itself, where
	// Open refuses them otherwise.
	LeaveOut bool
	Kept     Kept // of KindFolder
	// Cohort is a file that lists the only images to read; "": all.
	Cohort string
	// Read, unless it is nil, is told how many files of KindFolder have been read, and of how many.
	Read func(done, of int)

	foreign *foreignReader // of OpenUnlabelled
}

// Opened is a data set in memory with what its owner may want to know of it.
type Opened struct {
	*Memory
	// Names are the images' paths within an image folder, CLASS/FILE; nil for
	// data in which images have numbers only. The slices of a volume follow each other under its path or, in an array, its number.
	Names []string
	// LeftOut are the files that Source.LeaveOut left out.
	LeftOut []Unreadable
	// Attributes holds each image's attributes; nil without Layout.Attributes.
	Attributes []attributes.Row
	// Annotation returns an image's masks or boxes; it is nil where none were read.
	Annotation func(image int) regions.Annotation

	// doubts are what the files say against the way in which they are read.
	doubts    []string
	root      string  // the folder at which Names begin
	source    *Source // of an image folder
	arrays    *Source // of the other kinds
	split     Split
	transform Transform
	// series are the series of its DICOM files, and passedOver their files that are not among the declared slices, and the
	// files of the sequences for which another file stands.
	series     []series
	passedOver []string
	dicom      []taggedFile // with those that are passed over
	skipped    []string     // by Layout.SkipDICOM
	flags      []uint8      // of each image
	// views has the View of each image, and studyNames the name of each study. Both are nil where images stand alone.
	views      []View
	studyNames []string
	// tags holds the images' tags in order, if Kept.Key was known when they were read.
	tags    [][16]byte
	tagsKey []byte
	// again opens the images as they were before the transform; nil where there is none.
	again func() (*originals, error)
	// whole is the data set of which this is a cohort, or nil, and kept are its images' indices there.
	whole *Opened
	kept  []int
	// outdated says that the cohort's list names images which are gone.
	outdated error
}

// originals are a data set's images before its transform, decoded when they are asked for.
// They are safe for concurrent use.
type originals struct {
	len   int // of files
	with  func(file int, use func(image int, p codec.Image)) error
	close func() error
}

// Open reads one split, decodes every image and transforms it. It refuses an image of
// another shape than the rest. A declared class may have no image: were such data refused,
// every run that takes place would tell that somebody is in each class.
//
// Its errors may hold names of files, of private ones too: they are for the
// owner of the data alone.
func (s Source) Open(split Split) (*Opened, error) {
	if err := s.checkNames(); err != nil {
		return nil, err
	}
	open := s.openArrays
	if s.Kind == KindFolder {
		open = s.openImageFolder
	}
	o, err := open(split)
	if err != nil {
		return nil, err
	}
	if o.split = split; s.Kind == KindFolder {
		o.source = &s
	} else {
		o.arrays = &s
	}
	if o.transform = s.Transform; o.transform == (Transform{}) && !slices.ContainsFunc(o.flags, isRare) && s.Layout.Slices.Count == 0 {
		o.again = nil
	}
	if s.Cohort != "" {
		return o.inCohort(s.Cohort)
	}
	return o, nil
}

func (s Source) checkNames() error {
	seen := map[string]bool{}
	for _, name := range s.Classes {
		if n := norm.NFC.String(name); seen[n] {
			return fmt.Errorf("the class %q is declared twice", n)
		} else {
			seen[n] = true
		}
	}
	if len(s.Layout.Attributes) > 0 && (s.Kind != KindFolder || s.Layout.Table.File == "") {
		return errors.New("attributes need a table in a folder of images")
	}
	if a := s.Annotations; a != nil && (a.Places == nil || s.Kind != map[bool]string{true: KindNPZ, false: KindFolder}[a.Format == annotation.Arrays]) {
		return errors.New("data.annotations needs a folder of images or an npz file, a format and places: 'dploda init' writes them")
	}
	return s.Layout.Attributes.Check(s.Layout.Table.Label)
}

// openArrays opens the kinds whose files hold many images each.
func (s Source) openArrays(split Split) (*Opened, error) {
	l, err := s.readArrays(split)
	switch {
	case err != nil:
		return nil, err
	case l == nil:
		return nil, fmt.Errorf("%s %w: for kind %s they are %s", s.Folder, ErrNoHeldOut, s.Kind, heldOutOf[s.Kind])
	}
	classes, err := l.bind(s.Classes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.Folder, err)
	}
	o, err := s.openLabelled(l, classes, split)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.Folder, err)
	}
	o.again = func() (*originals, error) {
		l, err := s.readArrays(split)
		if err != nil || l == nil {
			return nil, errChanged
		}
		return l.originals(), nil
	}
	if s.Annotations != nil {
		err = s.annotateArrays(o, l, split)
	}
	return o, err
}

// openLabelled transforms the pictures of an array, and finds their studies.
func (s Source) openLabelled(l *labelled, classes []string, split Split) (*Opened, error) {
	m, err := l.transformed(s.Transform, classes)
	if err != nil {
		return nil, err
	}
	o := &Opened{Memory: m, Names: l.volumeNames(split), flags: make([]uint8, m.Len())}
	for i := range o.flags {
		p := l.picture(i)
		o.flags[i] = maskFlags(p)
		if p.Volume != nil {
			o.flags[i] |= flagVolume
		}
	}
	return o, s.findStudies(o, l.planes())
}

func (s Source) list(split Split) (*layout.Listing, error) {
	return layout.List(s.Layout, s.Folder, layout.Part(split == Test), s.Classes)
}

// ErrNoHeldOut is wrapped by Open where the data have no Test split.
var ErrNoHeldOut = layout.ErrNoHeldOut

// heldOutOf says where each kind's held-out images lie.
var heldOutOf = map[string]string{
	KindNPZ:   "the arrays x_test and y_test, or test_images and test_labels, or a file test.npz",
	KindIdx:   "t10k-images-idx3-ubyte with t10k-labels-idx1-ubyte, plain or .gz",
	KindCIFAR: "test_batch.bin or test.bin",
	KindStrip: "test.png with test-labels-idx1-ubyte or .gz",
}

// readArrays reads a split. Without such a held-out split it returns nil.
func (s Source) readArrays(split Split) (*labelled, error) {
	dir, err := openArrayFolder(s.Folder)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	switch s.Kind {
	case KindIdx:
		images, labels := s.Images, s.Labels
		if split == Test && len(dir.named(split.images()+"*")) == 0 {
			return nil, nil
		}
		if split == Test || len(images) == 0 {
			if images, labels, err = dir.idxFiles(split); err != nil {
				return nil, err
			}
		}
		return dir.readIdxFiles(images, labels)
	case KindNPZ:
		in, pair, err := findArrays(dir, s.Images, s.Labels, split)
		if err != nil || pair == (arrayPair{}) {
			return nil, err
		}
		return readArrayPair(in, pair, s.Layout.Slices)
	case KindCIFAR:
		files, labels, names := dir.cifarFiles(split)
		if files == nil && split == Test {
			return nil, nil
		}
		if files == nil {
			return nil, fmt.Errorf("the data folder %s has neither data_batch_1.bin nor train.bin", s.Folder)
		}
		l, err := dir.readCIFAR(files, labels)
		if err != nil {
			return nil, err
		}
		l.names, err = dir.readNames(names)
		return l, err
	case KindStrip:
		images, labels := s.Images, s.Labels
		if split == Test || len(images) == 0 {
			if images, labels, err = dir.stripFiles(split); err != nil || len(images) == 0 {
				return nil, err
			}
		}
		l, err := dir.readStrips(images, labels)
		if err != nil {
			return nil, err
		}
		l.names, err = dir.readNames("classes.txt")
		return l, err
	}
	return nil, fmt.Errorf("no data of kind %q are read from a folder", s.Kind)
}

func (s Source) openImageFolder(split Split) (*Opened, error) {
	return s.decodeListing(split, func() (*layout.Listing, error) { return s.list(split) })
}

// decodeListing decodes the images of a listing, which it asks for again to reread them.
func (s Source) decodeListing(split Split, list func() (*layout.Listing, error)) (*Opened, error) {
	l, err := list()
	if err != nil {
		return nil, err
	}
	defer l.Close()
	var annotations *annotation.Reader
	if s.Annotations != nil {
		if annotations, err = annotation.Open(*s.Annotations, s.Layout, s.Folder); err != nil {
			return nil, err
		}
		defer annotations.Close()
	}
	o, b := &Opened{doubts: survey.Doubts(l), root: l.Root}, builder{transform: s.Transform}
	s.selectDICOM(o, l, annotations)
	o.passedOver = append(o.passedOver, pickSequences(l, s.Layout)...)
	k := s.openCache(l, split)
	if cached := k.before; cached.Len()*cached.C*cached.H*cached.W > spool.HeapLimit {
		b.cached = cached.File // which the garbage collector closes
	} else {
		defer cached.File.Close()
	}
	o.Names = make([]string, 0, len(l.Images))
	var unrotated []string
	var packed []annotation.Packed
	var planes []codec.Plane
	chosen := map[string][]int{} // the slices that each file's masks have chosen
	partial := ""
	for f, p := range eachImage(l, s.Read, func(f datadir.File) []decoded {
		return s.annotate(annotations, path.Join(l.Root, f.Path), func(only []int) []decoded { return k.decode(l, f, only) })
	}) {
		if annotation.IsConflict(p.err) {
			return nil, fmt.Errorf("%s in %s %w; data.unusable does not cover this", f.Path, s.Folder, p.err)
		}
		if p.err != nil {
			o.LeftOut = append(o.LeftOut, unreadable(f.Path, p.err, problem.Damaged))
			continue
		}
		if err := b.take(f.Path, p, f.Class); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Folder, err)
		}
		o.Names, o.flags = append(o.Names, f.Path), append(o.flags, p.Flags)
		planes = append(planes, p.Entry.Plane)
		if len(s.Layout.Attributes) > 0 {
			o.Attributes = append(o.Attributes, f.Attributes)
		}
		if annotations != nil {
			packed = append(packed, p.annotation)
			chosen[f.Path] = p.chosen
		}
		if p.Flags&flagUnrotated != 0 && !s.Transform.Upright {
			unrotated = append(unrotated, f.Path)
		}
		if p.Flags&flagPartial != 0 {
			partial = cmp.Or(partial, f.Path)
		}
		k.add(p)
	}
	k.store(&b)
	if partial != "" {
		o.doubts = append(o.doubts, aboutPartial(partial).Error())
	}
	if len(unrotated) > 0 {
		o.doubts = append(o.doubts, aboutUnrotated(len(unrotated), unrotated[0]).Error())
	}
	o.tags, o.tagsKey = k.tags(), s.Kept.Key
	if n := len(o.LeftOut); n > 0 && !s.LeaveOut {
		return nil, &UnusableError{s.Folder, o.LeftOut}
	}
	if i := slices.IndexFunc(o.LeftOut, func(f Unreadable) bool { return f.Reason == layout.Contested }); i >= 0 {
		return nil, problem.RowOfSeveral.Errorf("%s in %s %s; such files cannot be left out", o.LeftOut[i].File, s.Folder, layout.Contested)
	}
	if len(o.Names) == 0 {
		return nil, problem.Damaged.Errorf("%s %w: put image files into DIR/CLASS", s.Folder, ErrNoImage)
	}
	if err := s.findStudies(o, planes); err != nil {
		return nil, err
	}
	o.again = func() (*originals, error) {
		l, err := list()
		if err != nil {
			return nil, err
		}
		var starts []int
		for image, file := range imagesInFiles(o.Len(), o.Names) {
			if file == len(starts) {
				starts = append(starts, image)
			}
		}
		return &originals{len(starts), func(file int, use func(int, codec.Image)) error {
			image := starts[file]
			name := o.Names[image]
			return s.withCase(l, name, chosen[name], func(p codec.Image) {
				use(image, p)
				image++
			})
		}, l.Close}, nil
	}
	if h, w := b.first.H, b.first.W; annotations != nil {
		o.Annotation = func(image int) regions.Annotation { return packed[image].Unpack(h, w, s.Annotations.Boxes) }
	}
	o.Memory, err = b.memory(l.Classes)
	return o, err
}

// selectDICOM takes the files out of a listing that are skipped, or none of the declared slices.
func (s Source) selectDICOM(o *Opened, l *layout.Listing, annotations *annotation.Reader) {
	files := dicomFiles(l)
	o.doubts = append(o.doubts, aboutSkipped(files, s.Layout.SkipDICOM).Texts()...)
	o.dicom, o.skipped = skipKinds(l, files, s.Layout)
	o.series = seriesOf(o.dicom)
	o.passedOver = pickSlices(l, o.series, s.Layout.Slices, annotations)
}

func isRare(flags uint8) bool { return flags&flagRare != 0 }

// transformed is what is made of the image in a file.
func (s Source) transformed(p codec.Image) (d decoded, err error) {
	if s.foreign != nil {
		return s.foreign.transformed(s, p)
	}
	if d.Entry.Grid = p.Grid(); p.Orientation != 0 {
		d.Flags |= flagUnrotated
	}
	d.Entry.Plane = p.Plane
	if p.Uncorrected != nil {
		d.Flags |= flagRare
	}
	if p.Partial {
		d.Flags |= flagPartial
	}
	if d.Flags |= maskFlags(p); p.Volume != nil {
		d.Flags |= flagVolume
	}
	if s.Kept.Key != nil {
		d.Tag = storedTag(p, s.Kept.Key)
	}
	p, err = s.Transform.apply(p)
	d.C, d.H, d.W = p.C, p.H, p.W
	if max(p.H, p.W) <= maxSide { // others are refused for their size, and would fill the memory until then
		d.Pix = bytes.Clone(p.Pix) // they may be the decoder's
	}
	return d, err
}

// An UnusableError refuses the files of a folder that cannot be used. There is at least one.
type UnusableError struct {
	Folder string
	Files  []Unreadable
}

// Kind is that of the first file's reason.
func (e *UnusableError) Kind() problem.Kind { return e.Files[0].Kind }

// Error names the first file.
func (e *UnusableError) Error() string {
	files := e.Files
	more := ""
	if n := len(files) - 1; n > 0 {
		more = fmt.Sprintf(" (and %d more cannot be used)", n)
	}
	remedy := ": repair or remove it,"
	if strings.Contains(files[0].Reason, ": ") { // it names its own
		remedy = ";"
	}
	return fmt.Sprintf("%s in %s %s%s%s or leave such files out with data.unusable: leave_out; 'dploda inspect data %s' lists them",
		files[0].File, e.Folder, files[0].Reason, more, remedy, terminal.Quote(e.Folder))
}

// errChanged names no file: unlike Open's errors it may be read by anybody.
var errChanged = errors.New("the images changed after they were read; leave them as they are, and give the command again")

// eachOriginal is do of each image as it was before the transform, computed on all cores. They
// are decoded once more instead of kept, since photographs that are scaled down would fill the
// memory.
func eachOriginal[T any](o *Opened, do func(codec.Image) T) ([]T, error) {
	images, err := o.again()
	if err != nil {
		return nil, errChanged
	}
	defer images.close()
	all := make([]T, 0, o.Len())
	for _, same := range inOrder(images.len, func(file int) (same []T) {
		changed := false
		err := images.with(file, func(i int, p codec.Image) {
			now, err := o.transform.apply(p)
			changed = changed || err != nil || i >= o.Len() || !bytes.Equal(now.Pix, o.Image(i))
			same = append(same, do(p))
		})
		if changed || err != nil {
			return nil
		}
		return same
	}) {
		if same == nil {
			return nil, errChanged
		}
		all = append(all, same...)
	}
	if len(all) != o.Len() {
		return nil, errChanged
	}
	return all, nil
}

// Remarks are what the owner should look at before anything is spent: the files
// that were left out, odd units, classes without images, and equal images, which hint at wrong
// labels, at copies or at one person in two units.
func (o *Opened) Remarks(units *Units) []string {
	var all []string
	for _, f := range o.LeftOut {
		all = append(all, fmt.Sprintf("left out: %s %s", f.File, f.Reason))
	}
	all = append(all, units.remarks.Texts()...)
	all = append(append(all, o.doubts...), o.aboutFolder()...)
	found := o.survey(units)
	all = append(all, found.aboutEmpty().Texts()...)
	for _, remark := range append(found.aboutFlat(), found.aboutEqual()...).Texts() {
		if o.transform != (Transform{}) { // the files may differ
			remark = "after data.transform, " + remark
		}
		all = append(all, remark)
	}
	return all
}

// survey counts the images of each class and finds those that are equal, pixel for
// pixel. Those of a folder have their paths as names, others their indices.
func (o *Opened) survey(units *Units) *Found {
	s := newSurveyor("", "")
	s.units = units.ofImages()
	s.found.Classes, s.found.Counts = o.Classes(), make([]int, len(o.Classes()))
	c, h, w := o.Shape()
	for i, p := range inOrder(o.Len(), func(i int) summary { return summarize(codec.Image{C: c, H: h, W: w, Pix: o.Image(i)}) }) {
		s.add(o.name(i), o.Label(i), p)
	}
	return s.found
}

func (o *Opened) name(i int) string {
	if o.whole != nil {
		return o.whole.name(o.kept[i])
	}
	if o.Names != nil {
		return o.Names[i]
	}
	return fmt.Sprintf("image %d", i)
}

// Path returns the path of an image's file within the data folder, or "image N" for an image in an array.
func (o *Opened) Path(i int) string { return path.Join(o.root, o.name(i)) }

// withFile decodes a file of a listing for use, by itself and with evenly spaced slices.
func (s Source) withFile(l *layout.Listing, path string, use func(codec.Image)) error {
	s.Layout.Slices.Sequences = ""
	return s.withCase(l, path, nil, use)
}

// withCase decodes a file for use as Open does: with its further sequences, and with the slices that its masks have chosen.
func (s Source) withCase(l *layout.Listing, path string, only []int, use func(codec.Image)) error {
	uncached := func(cache.ID) (any, bool) { return nil, false }
	_, _, err := readThrough("", l, datadir.File{Path: path}, s.Layout.Slices, only, uncached, func(p codec.Image) (any, error) {
		use(p)
		return nil, nil
	})
	return err
}
