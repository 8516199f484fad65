package config

import (
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/dploda/dploda/internal/data/attributes"
)

// The kinds of data.
const (
	KindFolder        = "folder"         // a sub-folder of image files for each class
	KindIdx           = "idx"            // a folder with MNIST's file names
	KindNPZ           = "npz"            // a folder with numpy arrays
	KindCIFAR         = "cifar"          // a folder with CIFAR's binary batches
	KindStrip         = "strip"          // a folder with tall PNG files and labels as idx
	KindDrawnPrivate  = "drawn-private"  // the demo's shapes
	KindDrawnPublic   = "drawn-public"   // characters of random strokes
	KindDrawnObjects  = "drawn-objects"  // filled silhouettes on a dark ground
	KindDrawnSurfaces = "drawn-surfaces" // large: textures, shapes and plates
	KindDrawnScenes   = "drawn-scenes"   // like small photographs: clutter, objects and glyphs
	KindDrawnParts    = "drawn-parts"    // large: machine parts, which stand for private images
)

// Data says where images come from.
type Data struct {
	// Kind says how the images are stored, or which built-in set is drawn.
	Kind string `yaml:"kind"`
	// Public declares that anybody may see the images, so that real ones are shown and accuracies are exact. It must be
	// true for drawn sets.
	Public bool `yaml:"public"`

	// Folder is the folder or archive that holds the images. The flag --data overrides it.
	Folder string `yaml:"folder,omitempty"`
	Beside string `yaml:"-"` // the config file's folder, where a relative Folder is looked for, too
	// Images lists the image files of the kinds idx, strip and npz, if they do not have the usual names.
	Images []string `yaml:"images,omitempty"`
	// Labels lists one label file for each entry of Images.
	Labels []string `yaml:"labels,omitempty"`
	// ClassNames lists the names of the labels 0, 1 and so on. The list is published, and is required for private images.
	ClassNames []string `yaml:"class_names,omitempty"`
	// Attributes lists the further columns of Table that label the images. Each has the keys column and kind (category, binary,
	// list or binned), values or bins, for a list separator and none, and optionally empty, uncertain, other and missing, and for bins decimal and symbol. The list is published.
	Attributes attributes.Columns `yaml:"attributes,omitempty"`
	// Annotations names the masks or boxes of the images. Without it, a run reads none.
	Annotations *Annotations `yaml:"annotations,omitempty"`

	// Archives says how archives in the folder are read: each as a folder of its name (folders), or unpacked in place
	// (merge).
	Archives string `yaml:"archives,omitempty"`
	Split    Split  `yaml:"split,omitempty"` // which images are trained on; without it, guessed from the names of folders
	Table    Table  `yaml:"table,omitempty"`
	// Join lists further tables, whose columns are added to Table. Each has the keys file and key (the columns that it is joined by), and
	// optionally to (their names in the tables before it), by_name, sheet, no_header and separator. Without key, its rows are appended.
	Join []Join `yaml:"join,omitempty"`
	// Paths is the pattern of the images' paths, with CLASS in the place of the class, such as CLASS/*/*.
	Paths string `yaml:"paths,omitempty"`
	// Ignore lists names of files and folders that are not read, with * as a wildcard.
	Ignore []string `yaml:"ignore,omitempty"`
	// Links says whether symbolic links that lead out of the folder are refused, which is the default, or followed.
	Links  string `yaml:"links,omitempty"`
	Slices Slices `yaml:"slices,omitempty"`
	// SkipDICOM lists the kinds of DICOM files that are not read. Each file's own tags give its kind.
	SkipDICOM []string `yaml:"skip_dicom,omitempty"`
	// Series lists the kinds of DICOM series that are read, with * as a wildcard. A kind is a file's modality, plane and
	// description, as in "CT axial Head 5.0". Without it, all are read. The list is published.
	Series []string `yaml:"series,omitempty"`
	// AnswerFor says which images get one answer of the direct classifier: those of a volume, of a DICOM study, of a
	// patient by PatientID, of a folder, or those whose paths agree in a pattern such as UNIT_slice*. Without it, each image
	// gets its own.
	AnswerFor string `yaml:"answer_for,omitempty"`
	// Manifest names the private file in which init has resolved the keys above and the table of units: each image's exact
	// path, class, unit and split. A run reads these lines alone, and refuses them if they are out of date.
	Manifest string `yaml:"manifest,omitempty"`
	// Cohort names the private file in which init has listed the only images to read: those of the units
	// that belong to no other cohort of the data domain.
	Cohort string `yaml:"cohort,omitempty"`

	Transform Transform `yaml:"transform,omitempty"`
	// Unusable says what becomes of an image file that cannot be used: refuse, the default, stops the run, and
	// leave_out skips that file.
	Unusable string `yaml:"unusable,omitempty"` // folder
	// Corrupt is another name for Unusable, which stored configs have.
	Corrupt string `yaml:"corrupt,omitempty"`

	// TrainImages is the number of training images of a drawn set.
	TrainImages int `yaml:"train_images,omitempty"`
	// TestImages is the number of test images of the kinds drawn-private and drawn-parts.
	TestImages int `yaml:"test_images,omitempty"`
	// Classes is the number of classes of the kinds drawn-public, drawn-objects, drawn-surfaces and drawn-scenes.
	Classes int `yaml:"classes,omitempty"`
	// Side is the side, in pixels, of images of the kinds drawn-surfaces, drawn-scenes and drawn-parts.
	Side int `yaml:"side"`
	// Colour makes images of the kinds drawn-surfaces, drawn-scenes and drawn-parts RGB instead of grey.
	Colour bool `yaml:"colour"`
	// Seed seeds the images of a drawn set.
	Seed uint64 `yaml:"seed"`

	// Units is a table that gives every image its unit, such as its patient
	// (dataset.Grouping), within the folder or beside the config: a unit's images are
	// sampled, averaged and clipped as one. Without it each image is a unit.
	Units string `yaml:"units,omitempty"` // not drawn
	// UnitColumn names the column that holds the units, in Units or else in Table. By default it is the column unit, or
	// the only one with a name like patient_id.
	UnitColumn string `yaml:"unit_column,omitempty"`
	// UnitFallback may be image, which makes each image with an empty cell in that column a unit of its own. Without it such a
	// cell is refused.
	UnitFallback string `yaml:"unit_fallback,omitempty"`
	// UnitFolder makes one unit of the images in folders of the same name: 1 means an image's own folder, 2 the one above
	// it, and so on.
	UnitFolder int `yaml:"unit_folder,omitempty"`
	// UnitTag makes one unit of the DICOM files that agree in this tag.
	UnitTag string `yaml:"unit_tag,omitempty"`
	// UnitPattern says where a file's name holds its unit, with * for anything: UNIT_slice* reads
	// patient001 from patient001_slice003.png. The parts of several UNITs make one name.
	UnitPattern string `yaml:"unit_pattern,omitempty"`
	// UnitArray names the numpy array, such as patient_id, that holds the unit of each training image.
	UnitArray string `yaml:"unit_array,omitempty"`
	// Protects is the owner's word on who is protected, which the privacy statement repeats. person declares that all
	// images of a person lie in one unit. image declares that they need not, or that the images are not of people.
	Protects string `yaml:"protects,omitempty"`

	// Copies may be once, which init writes: units with equal pixels then count as one, and are all left out if their
	// labels, regions or splits differ. Otherwise each copy is a unit with its own ε.
	Copies string `yaml:"copies,omitempty"`

	// NominalSize is the declared number of private images or, if they are grouped, of units. It sets the sampling rate
	// and is published, so give a rough figure and not the exact count.
	NominalSize int `yaml:"nominal_size,omitempty"`
	// Repeat makes a rehearsal of a few public images: they are repeated until there are NominalSize units, so that they
	// get the noise of so many. ε does not hold then, so the run needs --test-seed.
	Repeat bool `yaml:"repeat,omitempty"`
	// SkipChecks lists the checks before the first charge that only warn, and do not refuse the run.
	SkipChecks []string `yaml:"skip_checks,omitempty"`
}

// Table is a table within the data folder that gives the images their classes. Without the key label, each class has a
// column that holds 1 for its images; if data.attributes is set too, all images are of one class.
type Table struct {
	// File is the path of the table within the data folder.
	File string `yaml:"file,omitempty"`
	// Image names the column that identifies the images.
	Image string `yaml:"image,omitempty"`
	// Label names the column that holds the classes.
	Label string `yaml:"label,omitempty"`

	// Sheet names the sheet of a workbook. By default the first is read.
	Sheet string `yaml:"sheet,omitempty"`
	// NoHeader says that the first line holds data. The columns are then called 1, 2 and so on.
	NoHeader bool `yaml:"no_header,omitempty"`
	// Separator is the character between the columns of a table without a header. By default it is a comma.
	Separator string `yaml:"separator,omitempty"`
	// Match says whether a row matches an image only by its whole path within the data folder (exact), by any spelling
	// whose folders agree (path), by its file name alone (name), or also without leading zeros (number). With case, a row names
	// the files of all sequences, as case7 does case7_0000.nii.gz.
	Match string `yaml:"match,omitempty"`
	// Folder says that each row names a folder, and labels all images in it: 1 means an image's own folder, 2 the one
	// above it, and so on.
	Folder int `yaml:"folder,omitempty"`
	// Tag says that each row names a value of this DICOM tag, and labels all files that have it: AccessionNumber,
	// PatientID, StudyInstanceUID or SeriesInstanceUID. With the last, series without a row are not read.
	Tag string `yaml:"tag,omitempty"`
	// Version says how cells are read. 2, which init writes, has all that docs/labels.md describes. Without it,
	// fewer spellings are understood.
	Version int `yaml:"version,omitempty"`
}

// Split says which images of a folder are trained on, and which are held out (layout.Split).
type Split struct {
	// Train is the folder of the training images. A dot means the data folder itself.
	Train string `yaml:"train,omitempty"`
	// Test lists the folders of the test images, with * as a wildcard within a name.
	Test []string `yaml:"test,omitempty"`
	// TestTables lists the tables that name test images.
	TestTables []string `yaml:"test_tables,omitempty"`
	// TestColumn names the column of data.table that marks test images.
	TestColumn string `yaml:"test_column,omitempty"`
	// TestValues lists the values of TestColumn that mark a test image.
	TestValues []string `yaml:"test_values,omitempty"`
}

func (s Split) check(c *checker, files, table bool) {
	byRow := len(s.TestTables) > 0 || s.TestColumn != "" || len(s.TestValues) > 0
	c.require("data.split", files || s.Train == "", "is for kind folder")
	c.require("data.split", s.Train != "" || len(s.Test) == 0 && !byRow, "must name as train the folder of the training images, or . for the data folder")
	c.require("data.split.train", s.Train == "" || filepath.IsLocal(s.Train), "must name a folder within the data folder")
	for _, pattern := range s.Test {
		_, err := path.Match(pattern, "")
		c.require("data.split.test", err == nil && fs.ValidPath(pattern) && pattern != ".", "holds %q, which is no folder within the data folder, such as test or images/val*", pattern)
	}
	c.require("data.split", table || !byRow, "can hold out rows and tables only beside data.table")
	c.require("data.split", (s.TestColumn == "") == (len(s.TestValues) == 0), "must name test_column and test_values together")
	for _, file := range s.TestTables {
		c.require("data.split.test_tables", filepath.IsLocal(file), "must name files within the data folder")
	}
}

// Transform brings images to one shape (dataset.Transform), in the order of its
// keys: the network never pads or scales by itself.
type Transform struct {
	// Upright applies the EXIF orientation of every file, PNG files included.
	Upright bool `yaml:"upright,omitempty"`
	// CropMargins cuts margins off every upright image before all other steps, in percent of its height or width.
	CropMargins Margins `yaml:"crop_margins,omitempty"`
	// Window sets the values that become black and white in images of more than 8 bits a channel.
	Window Window `yaml:"window,omitempty"`
	// Photometric says how the files show the values within a fixed window: MONOCHROME1 if the lowest is white. Each
	// file is read by its own tag; this gives synthetic images of 16 bits their original values.
	Photometric string `yaml:"photometric,omitempty"`
	// Background is the colour behind transparent pixels.
	Background string `yaml:"background,omitempty"`
	// Channels converts every image to grey or to RGB.
	Channels string `yaml:"channels,omitempty"`
	// Resize scales every image to [height, width].
	Resize []int `yaml:"resize,omitempty"`
	// Crop keeps the central [height, width] pixels of every image.
	Crop []int `yaml:"crop,omitempty"`
	// Pad adds a black border that brings every image to [height, width].
	Pad []int `yaml:"pad,omitempty"`
	// KeepProportions makes Resize scale both axes alike, and fill the margins with the colours of the image's edges.
	KeepProportions bool `yaml:"keep_proportions,omitempty"`
	// MaxStretch exempts an image from KeepProportions if stretching one side by at most this percentage fills the margins.
	MaxStretch int `yaml:"max_stretch,omitempty"`
	// Fill makes Resize keep the largest central part of an image that has its proportions, so that there are no margins.
	Fill bool `yaml:"fill,omitempty"`
}

// The values of data.unusable, data.corrupt and data.links.
const (
	FilesRefuse   = "refuse"
	FilesLeaveOut = "leave_out"
	LinksRefuse   = "refuse"
	LinksFollow   = "follow"
)

// CopiesOnce is the value of data.copies.
const CopiesOnce = "once"

// ManifestEnding ends the name of a manifest. Readers of data folders skip such files.
const ManifestEnding = ".manifest.private.csv"

// fill derives what depends on other values.
func (d *Data) fill() {
	words(&d.Kind, &d.Unusable, &d.Corrupt, &d.Transform.Channels)
	switch d.Kind {
	case KindDrawnPrivate:
		fillInt(&d.TrainImages, 20_000)
		fillInt(&d.TestImages, 2_000)
		fillInt(&d.NominalSize, d.TrainImages)
	case KindDrawnPublic, KindDrawnObjects:
		fillInt(&d.TrainImages, 40_000)
		fillInt(&d.Classes, 200)
	case KindDrawnParts:
		fillInt(&d.TrainImages, 12_000)
		fillInt(&d.TestImages, 1_200)
		fillInt(&d.NominalSize, d.TrainImages)
		fillInt(&d.Side, 128)
	case KindDrawnScenes:
		fillInt(&d.TrainImages, 100_000)
		fillInt(&d.Classes, 1_000)
		fillInt(&d.Side, 32)
	case KindDrawnSurfaces:
		fillInt(&d.TrainImages, 12_000)
		fillInt(&d.Classes, 180)
		fillInt(&d.Side, 128)
	}
}

func fillInt(v *int, value int) {
	if *v == 0 {
		*v = value
	}
}

// Grouped reports whether a unit may have several images.
func (d *Data) Grouped() bool {
	return d.UnitSources() > 0 || d.Slices.Count > 0
}

// UnitSources counts the ways in which units are declared. A valid config has at most one.
func (d *Data) UnitSources() (n int) {
	for _, given := range []bool{d.Units != "" || d.UnitColumn != "", d.UnitFolder != 0, d.UnitTag != "", d.UnitPattern != "", d.UnitArray != ""} {
		if given {
			n++
		}
	}
	return n
}

// counted is what the nominal size counts.
func (d *Data) counted() string {
	if d.Grouped() {
		return "units"
	}
	return "images"
}

func (d *Data) check(c *checker) {
	c.oneOf("data.kind", d.Kind, KindFolder, KindIdx, KindNPZ, KindCIFAR, KindStrip, KindDrawnPrivate, KindDrawnPublic, KindDrawnObjects, KindDrawnSurfaces, KindDrawnScenes, KindDrawnParts)
	if d.Kind == KindDrawnSurfaces || d.Kind == KindDrawnScenes || d.Kind == KindDrawnParts {
		c.within("data.side", d.Side, 8, maxSide)
	} else {
		const large = "is for the kinds " + KindDrawnSurfaces + ", " + KindDrawnScenes + " and " + KindDrawnParts + "; images in files get their shape by data.transform"
		c.require("data.side", d.Side == 0, large)
		c.require("data.colour", !d.Colour, large)
	}
	d.checkLayout(c)
	d.checkJoins(c)
	d.checkAttributes(c)
	d.checkAnnotations(c)
	d.checkSkipped(c)
	if d.Copies != "" {
		c.oneOf("data.copies", d.Copies, CopiesOnce)
	}
	c.require("data.repeat", !d.Repeat || d.Public, "is for images declared public: ε does not hold for repeated ones")
	if d.Protects != "" {
		c.oneOf("data.protects", d.Protects, ProtectsPerson, ProtectsImage)
		c.require("data.protects", d.Protects != ProtectsImage || d.UnitSources() == 0, "is image, but the images are grouped into units: say person, or leave it out")
	}
	if !d.Drawn() {
		d.checkFiles(c)
		return
	}
	c.require("data.units", d.Units == "", "is for images in files: drawn images belong to nobody")
	c.require("data.unit_folder", d.UnitFolder == 0, "is for images in files: drawn images belong to nobody")
	c.require("data.transform", d.Transform.none(), "is for images in files: drawn images have the size that they have")
	c.require("data.public", d.Public, "must be true for drawn data, which anybody can draw")
	c.positive("data.train_images", d.TrainImages, maxImages)
	if d.DrawnForRuns() {
		c.positive("data.test_images", d.TestImages, maxImages)
	} else {
		c.positive("data.classes", d.Classes, maxClasses)
	}
}

// Drawn reports whether the images are generated by dploda, and not read from files.
func (d *Data) Drawn() bool {
	return d.DrawnForRuns() || d.Kind == KindDrawnPublic || d.Kind == KindDrawnObjects || d.Kind == KindDrawnSurfaces || d.Kind == KindDrawnScenes
}

// DrawnForRuns reports whether the images are generated ones that stand in for private images, as in the demo.
func (d *Data) DrawnForRuns() bool { return d.Kind == KindDrawnPrivate || d.Kind == KindDrawnParts }

func (d *Data) checkFiles(c *checker) {
	c.require("data.class_names", d.Public || len(d.ClassNames) > 0, "must be given: which labels occur in private data is itself private")
	c.require("data.class_names", len(d.ClassNames) <= maxClasses, "holds %d names; at most %d are known", len(d.ClassNames), maxClasses)
	seen := map[string]bool{}
	for _, name := range d.ClassNames {
		// Compare names as data sets do, so that two encodings of an accent are the same name.
		composed := norm.NFC.String(name)
		c.require("data.class_names", name != "" && !strings.ContainsFunc(name, unicode.IsControl), "holds %q; a name is text, not empty and without control characters", name)
		c.require("data.class_names", !seen[composed], "holds %q twice", composed)
		seen[composed] = true
	}
	paired, npz := d.Kind == KindIdx || d.Kind == KindStrip, d.Kind == KindNPZ
	c.require("data.images", len(d.Images) == 0 || paired || npz, "is for kinds idx, strip and npz; %s has names of its own", d.Kind)
	c.require("data.images", len(d.Images) <= 1 || !npz, "must name one archive or array for kind npz, not %d", len(d.Images))
	c.require("data.labels", len(d.Labels) == 0 || paired || npz, "is for kinds idx, strip and npz, not %s", d.Kind)
	c.require("data.labels", len(d.Labels) == len(d.Images) || !paired && !npz || npz && len(d.Labels) == 0, "has %d files and data.images %d; they must make pairs", len(d.Labels), len(d.Images))
	elsewhere := func(name string) bool { return !filepath.IsLocal(name) }
	c.require("data.images", !slices.ContainsFunc(d.Images, elsewhere), "must name files within the data folder")
	c.require("data.labels", !slices.ContainsFunc(d.Labels, elsewhere), "must name files within the data folder")
	for i, name := range d.Images {
		c.require("data.images", !slices.Contains(d.Images[:i], name), "names %s twice: each image in it would count as two, each protected on its own", name)
	}
	for _, k := range [][2]string{{"data.unusable", d.Unusable}, {"data.corrupt", d.Corrupt}} {
		c.require(k[0], k[1] == "" || d.Kind == KindFolder, "is for kind folder; %s has no files that could be left out", d.Kind)
		if k[1] != "" {
			c.oneOf(k[0], k[1], FilesRefuse, FilesLeaveOut)
		}
	}
	c.require("data.corrupt", d.Corrupt == "" || d.Unusable == "", "is the earlier name of data.unusable: give that one alone")
	c.require("data.unit_column", d.UnitColumn == "" || d.Units != "" || d.Table.File != "", "names a column of data.units or else of data.table, and neither is given")
	c.within("data.unit_folder", d.UnitFolder, 0, 100)
	c.require("data.unit_folder", d.UnitFolder == 0 || d.Units == "" && d.UnitColumn == "", "takes the place of data.units and data.unit_column: give one of them")
	d.Transform.check(c)
}

// checkLayout checks how an image folder is read.
func (d *Data) checkLayout(c *checker) {
	table := d.Table != Table{}
	files := d.Kind == KindFolder
	d.Split.check(c, files, table)
	if d.Archives != "" {
		c.require("data.archives", files, "is for kind folder, not %s", d.Kind)
		c.oneOf("data.archives", d.Archives, "folders", "merge")
	}
	if d.Table.Match != "" {
		c.oneOf("data.table.match", d.Table.Match, "exact", "path", "name", "number", "case")
	}
	if s := d.Table.Separator; s != "" {
		c.require("data.table.separator", d.Table.NoHeader && isSeparator(s), `is for a table with no_header: true, and one of ",", ";", "|", "\t" and " "`)
	}
	if d.UnitTag != "" {
		c.require("data.unit_tag", files, "is for DICOM files of kind folder")
		c.oneOf("data.unit_tag", d.UnitTag, "PatientID", "StudyInstanceUID", "SeriesInstanceUID", "SOPInstanceUID")
		c.require("data.unit_tag", d.Units == "" && d.UnitColumn == "" && d.UnitFolder == 0, "takes the place of data.units, data.unit_column and data.unit_folder: give one of them")
	}
	const alone = "takes the place of the other keys that declare units: give one of them"
	if p := d.UnitPattern; p != "" {
		c.require("data.unit_pattern", files, "is for kind folder, not %s", d.Kind)
		c.require("data.unit_pattern", strings.Contains(p, "UNIT"), "must hold UNIT, as in UNIT_slice*, unlike %q", p)
		c.require("data.unit_pattern", d.UnitSources() == 1, alone)
	}
	if d.UnitArray != "" {
		c.require("data.unit_array", d.Kind == KindNPZ, "is for kind npz, not %s", d.Kind)
		c.require("data.unit_array", filepath.IsLocal(d.UnitArray), "must name an array beside the images")
		c.require("data.unit_array", d.UnitSources() == 1, alone)
	}
	if d.UnitFallback != "" {
		c.oneOf("data.unit_fallback", d.UnitFallback, UnitFallbackImage)
		c.require("data.unit_fallback", d.Units != "" || d.UnitColumn != "", "needs data.units or data.unit_column")
	}
	c.within("data.table.version", d.Table.Version, 0, 2)
	c.within("data.table.folder", d.Table.Folder, 0, 100)
	c.require("data.table.folder", d.Table.Folder == 0 || d.Table.Match == "", "takes the place of data.table.match: give one of them")
	c.require("data.skip_dicom", files || len(d.SkipDICOM) == 0, "is for kind folder, not %s", d.Kind)
	for _, kind := range d.SkipDICOM {
		c.oneOf("data.skip_dicom", kind, "secondary_capture", "localizer", "screen_save", "segmentation", "non_image", "none")
	}
	d.checkStudies(c)
	c.require("data.table", files || !table, "is for kind folder, not %s", d.Kind)
	c.require("data.cohort", d.Cohort == "" || strings.HasSuffix(d.Cohort, ManifestEnding) && !d.Drawn(),
		"is for images in files, and must end with %s", ManifestEnding)
	c.require("data.manifest", files || d.Manifest == "", "is for kind folder, not %s", d.Kind)
	c.require("data.manifest", d.Manifest == "" || strings.HasSuffix(d.Manifest, ManifestEnding), "must end with %s, so that it is never taken for data", ManifestEnding)
	c.require("data.paths", files || d.Paths == "", "is for kind folder, not %s", d.Kind)
	c.require("data.ignore", files || len(d.Ignore) == 0, "is for kind folder, not %s", d.Kind)
	c.require("data.links", files || d.Links == "", "is for kind folder, not %s", d.Kind)
	if d.Links != "" {
		c.oneOf("data.links", d.Links, LinksRefuse, LinksFollow)
	}
	c.require("data.table", !table || d.Table.File != "" && d.Table.Image != "", "must name a file in the data folder, and as image the column that names the images")
	c.require("data.table.file", d.Table.File == "" || filepath.IsLocal(d.Table.File), "must name a file within the data folder")
	c.require("data.table", !table || d.Table.Label != "" || len(d.ClassNames) > 0, "must name as label the column of the classes; where each class has a column, data.class_names names these")
	c.require("data.paths", d.Paths == "" || !table, "is for classes in the images' paths, and data.table for those in a table: give one of them")
	if d.Paths != "" {
		c.require("data.paths", strings.Count(d.Paths, "CLASS") <= 1 && !strings.HasPrefix(d.Paths, "/") && !strings.HasSuffix(d.Paths, "/"),
			"must be like the path of an image within the data folder, such as CLASS/*/*, with CLASS once at most, not %q", d.Paths)
		c.require("data.paths", strings.Contains(d.Paths, "CLASS") || len(d.ClassNames) <= 1, "has no CLASS, so that all images are of one, and data.class_names holds %d", len(d.ClassNames))
	}
	for _, pattern := range d.Ignore {
		_, err := path.Match(pattern, "")
		c.require("data.ignore", err == nil && pattern != "" && !strings.Contains(pattern, "/"), "holds %q, which is no name of a file or folder, with * for anything", pattern)
	}
}

// Monochrome1 is the Transform.Photometric of files whose lowest value is white.
const Monochrome1 = "MONOCHROME1"

// maxSide bounds images, in pixels.
const maxSide = 512

func (t Transform) none() bool {
	return !t.Upright && !t.KeepProportions && !t.Fill && t.MaxStretch == 0 && t.CropMargins == "" && t.Window == "" && t.Photometric == "" && t.Background == "" && t.Channels == "" && len(t.Resize)+len(t.Crop)+len(t.Pad) == 0
}

func (t Transform) check(c *checker) {
	_, valid := t.CropMargins.Percent()
	c.require("data.transform.crop_margins", valid, MarginsForm)
	_, _, percentiles := t.Window.Percentiles()
	if _, _, ok := t.Window.Values(); t.Window != "" && !ok && !percentiles {
		c.oneOf("data.transform.window", string(t.Window), "two values such as 0..4095", "two percentiles such as 0.5%..99.5%", "dicom", "minmax")
	}
	if t.Photometric != "" {
		c.oneOf("data.transform.photometric", t.Photometric, Monochrome1, "MONOCHROME2")
	}
	if t.Background != "" {
		c.oneOf("data.transform.background", t.Background, "white", "black")
	}
	if t.Channels != "" {
		c.oneOf("data.transform.channels", t.Channels, "grey", "rgb")
	}
	c.require("data.transform.keep_proportions", !t.KeepProportions || t.Resize != nil, "needs data.transform.resize")
	c.require("data.transform.fill", !t.Fill || t.Resize != nil, "needs data.transform.resize")
	c.require("data.transform.fill", !t.Fill || !t.KeepProportions, "takes the place of data.transform.keep_proportions: give one of them")
	c.require("data.transform.max_stretch", t.MaxStretch == 0 || t.KeepProportions, "needs data.transform.keep_proportions")
	c.require("data.transform.max_stretch", 0 <= t.MaxStretch && t.MaxStretch <= 100, "must be a percentage from 0 to 100")
	var before []int // the size so far, if a step fixes it
	for _, step := range []struct {
		key  string
		size []int
		fits func(now, before int) bool
	}{
		{"data.transform.resize", t.Resize, nil},
		{"data.transform.crop", t.Crop, func(now, before int) bool { return now <= before }},
		{"data.transform.pad", t.Pad, func(now, before int) bool { return now >= before }},
	} {
		if step.size == nil {
			continue
		}
		good := len(step.size) == 2
		for _, n := range step.size {
			good = good && n >= 1 && n <= maxSide
		}
		c.require(step.key, good, "must be [HEIGHT, WIDTH], each 1 to %d pixels, not %v", maxSide, step.size)
		c.require(step.key, !good || before == nil || step.fits(step.size[0], before[0]) && step.fits(step.size[1], before[1]),
			"%v does not fit the %v before it; the order is resize, crop, pad", step.size, before)
		if good {
			before = step.size
		}
	}
}
