package problem

import "strings"

// sentence is a constant: no variable of the type string, and so no private name or count, converts to it by itself.
type sentence string

func kind(summary sentence, settings ...string) Kind {
	return Kind{Summary: string(summary), Settings: strings.Join(settings, " ")}
}

// Aside is the kind of what only the owner needs to read. Programs are not told of it.
var Aside Kind

// Files and folders.
var (
	Damaged        = kind("there are files that are damaged, or no images in a format that is read: remove them, or leave them out", "unusable")
	NoClassFolders = kind("the folders do not show which images have which class: say that with a pattern of paths, or with a table", "paths", "table")
	OtherClass     = kind("a folder or a label is no declared class: declare it, or ignore it", "class", "ignore")
	UnclearSplit   = kind("it is unclear which folders or archives are trained on: name them", "train", "test", "ignore")
	NamedFolders   = kind("the config would publish the names of folders without images: move them away, or name them", "ignore")
	Unused         = kind("some files in the folder are not used")
	Linked         = kind("a file is there twice through a link, so it would count twice: remove the link")
	MaybeMasks     = kind("a folder may hold masks, or a class: ignore it, or say that each folder is a class", "ignore", "paths")
	ArrayRange     = kind("the range of the array's values is unclear: save uint8, or pass the array itself with a window")
	ArrayShape     = kind("an array does not have the shape of images [n, height, width, channels], or of one label for each")
	ArrayLengths   = kind("the arrays of images and labels differ in length")
)

// NoEffect is the kind of options that the images and labels have no use for.
func NoEffect(options ...string) Kind {
	return kind("an option has no effect on these images and labels", options...)
}

// Tables, and rows that make a sound image unusable.
var (
	BadTable      = kind("a table cannot be read: save it as CSV in UTF-8, with a name for each column")
	NoSuchColumn  = kind("the table, or a column of it, is not there", "table", "image", "label", "unit_column")
	UnclearTable  = kind("it is unclear which table, sheet or columns give the images their classes: name them", "table", "sheet", "image", "label")
	NoTable       = kind("columns and sheets need a table that names the images, and exclude a pattern of paths", "table", "paths")
	NamesNoImages = kind("the table names none of the images", "table", "image")
	NotJoined     = kind("the tables cannot be joined: give them a key column of the same name, whose other columns of one name agree")
	PartlyJoined  = kind("a joined table has no row for some images, whose labels in it count as empty")
	TableOfBoxes  = kind("the table describes boxes, which are not read: whole images get their labels, and no boxes will come out", "label")
	NoRow         = kind("some images have no row in the table, or no class there: give them one, or leave them out", "unusable")
	RowsDisagree  = kind("two rows of the table disagree about an image: keep one of them")
	RowOfSeveral  = kind("a row of the table fits several images: put the folders in front of the names")
	NotOneHot     = kind("the columns are not one-hot: for several labels an image, declare no classes, and take the columns * as labels", "label", "class")
	Undeclared    = kind("some files have a class or a value that is not declared, or are links or no regular files: declare it, or leave them out", "class", "other", "unusable")
)

// Classes.
var (
	EmptyClass   = kind("a class has no image: correct the labels, or do not declare it", "class")
	SmallClass   = kind("a class has fewer than five units, and a finished run proves that it is not empty: join it with another class, or leave it out")
	NoisyClass   = kind("the smallest class has too few units for this ε, and the noise will hide most of what sets it apart")
	RareClass    = kind("some classes are rare or have long names, and names are published: declare those that anybody may know", "class")
	UnitClasses  = kind("most classes hold a single unit, so their names would publish who the units are: take classes and groups from different columns")
	NamedPeople  = kind("the classes seem to be people, and their names would be published: say which folders are the classes", "paths")
	MissingClass = kind("some labels are missing: declare them unknown to keep those images, or drop them", "empty")
	AlikeNames   = kind("two values or names differ only in capitals, spaces or signs: if they mean the same, spell them alike")
)

// Labels.
var (
	RareValue        = kind("a label has a value that only a few units have, and values are published: name the public ones", "values")
	RareUnknown      = kind("the first label is unknown for only a few units, which the run would publish: declare its empty cells unknown, or drop those images", "empty")
	RareKnown        = kind("a label is known for only a few units, which its name would publish: leave it out")
	RareList         = kind("only a few units make a label a list: correct their cells, or declare its separator, which is none if it is no list", "separator")
	RareSymbol       = kind("only a few units have a symbol beside a label's numbers: write bare numbers")
	FreeText         = kind("a label seems to hold identifiers or free text, which would be published: leave it out, or name the public values", "values")
	Personal         = kind("a label seems to hold names of people, addresses or dates, which would be published: leave it out, or name the public values", "values")
	ManyNumbers      = kind("a label holds many numbers: declare the edges of a few bins. Coordinates of boxes are no labels", "bins")
	MaybeList        = kind("if a label's cells are lists, declare their separator", "separator")
	CommasOrList     = kind("a label may hold numbers with decimal commas, or lists: declare bins for numbers, or the comma as separator", "bins", "separator")
	WordsOrList      = kind("a label may hold names of several words, or lists: declare none as separator for names, or the space for lists", "separator")
	UnclearDecimal   = kind("a label's commas or points may be decimal signs, or mark thousands: declare the decimal sign", "decimal")
	MissingCode      = kind("a label has a number such as -1 or 999 that may mark a missing value: list every such number, and add NA if the others are measurements", "missing")
	MixedPercentages = kind("a label has percentages beside bare fractions: write all of them one way")
	PercentEdges     = kind("a label holds percentages, so its edges are in percent too: write 50 for a half", "bins")
	MultiHot         = kind("a label holds multi-hot vectors as text, or of different lengths: give each place a column")
	Vectors          = kind("a label holds vectors of numbers, as masks and boxes do: give those as masks or boxes")
	RowsDiffer       = kind("many images have several rows, which differ: declare | as separator if each row is one finding, or else keep one row for each image", "separator")
	MinusOne         = kind("a label's -1 may mean no or uncertain: declare uncertain cells unknown, or the values -1 and 1", "uncertain", "values")
	ManyLabels       = kind("at most 64 labels with 256 values in all are possible, counting each item of a list: leave some out")
	OneValue         = kind("a label has a value without images, or only one value: correct it, or leave it out")
	OnlyYes          = kind("a label has a value without images, or only one value: leave it out or, if its empty cells mean no, declare that", "empty")
	OtherValues      = kind("a label has values that are not declared: they count as unknown or, in a list, are left out", "values")
	NoSingleBin      = kind("a cell fits no single bin, as >89 beside an edge above 89: correct it, move the edge, or declare other cells unknown", "other")
	EmptyItems       = kind("the empty cells of a list are read as unknown: declare them no if they mean that no item applies", "empty")
	SameName         = kind("two labels, or items of lists, have the same name: rename one")
	NoLabel          = kind("something is declared of a column that is no label; labels without a name are called label, or label_0 and so on", "label")
	ClassDeclared    = kind("the first label is the class, since classes are declared, and takes no other declaration: leave one of them out", "class")
	BadDeclaration   = kind("a label cannot be declared so: it takes either finite, ascending edges and a decimal sign, or different values and a separator that is in none of them; " +
		"its empty, uncertain and other cells mean unknown or one of its values")
)

// Masks and boxes.
var (
	BadAnnotations    = kind("some annotations are damaged, not in UTF-8, or do not fit their images: export them again")
	UnreadAnnotations = kind("there are annotations that cannot be read: save them as masks, COCO, YOLO, VOC or a table of boxes, or declare none", "annotations")
	NoAnnotations     = kind("no masks or boxes were found: say where they lie", "annotations")
	RivalAnnotations  = kind("the annotations lie in several formats or files: name the right one", "annotations")
	RarePlaces        = kind("the places of the annotations are published, and may be called after people: join them, or name them", "annotations")
	SetAside          = kind("masks or boxes are set aside: the synthetic images will come without them")
	NotDrawn          = kind("this base or method draws no masks or boxes: leave out one or the other", "base", "method")
	Unannotated       = kind("some images have no mask: give them one, or declare that they show no region", "unannotated")
	RareUnannotated   = kind("a few units would decide whether a folder's images show no region: declare it, or give each a mask", "unannotated")
	RareAnnotated     = kind("a few units' annotations would decide which folders are trained on or held out: name the folders", "train", "test")
	Orphans           = kind("some annotations belong to no image: correct their names, or declare that the other images show no region", "unannotated")
	MaskSize          = kind("a mask has another size than its image: scale it by nearest neighbour")
	MaskSpace         = kind("a NIfTI mask has another origin or spacing than its image, or several channels: resample it, with one value for each category")
	MaskValues        = kind("it is unclear which values of the masks are regions: name the categories with their values", "kind")
	BadBox            = kind("a box lies outside its image, or has a negative size: boxes are xmin, ymin, xmax and ymax in pixels")
	Fractions         = kind("some coordinates are fractions of the image's sides, and others pixels: give all in pixels")
	BoxColumns        = kind("it is unclear what the columns of the boxes mean: name them", "box_columns")
	MaybeBoxes        = kind("it is unclear whether the regions are boxes or outlines: declare it", "boxes")
	Turned            = kind("EXIF data turn some images: see on the contact sheet whether their outlines fit, and else declare them unturned", "unturned")
	ManyObjects       = kind("an image has too many objects or vertices: cut it into tiles, or simplify its outlines")
	NoRegion          = kind("no image has a region: check the masks' values")
	RegionsFill       = kind("the regions fill most images, so one value may be the background: name the others", "kind")
	RivalNames        = kind("two files give the categories different names: name each with its number", "kind")
	RareCategory      = kind("some categories are rare or have long names, and names are published: declare those that anybody may know", "kind")
	ManyCategories    = kind("there are more than 16 categories: select or join some", "kind")
	NoSuchCategory    = kind("a declared category is none of those that were found: correct its name, or give its values", "kind")
	OtherCategories   = kind("the masks or boxes have values that no category has, which count as background", "kind")
)

// Units.
var (
	BadUnits        = kind("the table of units cannot be read, or gives some images no unit or two: correct it or, if they belong to nobody else, make each a unit", "unit_fallback")
	UnitPattern     = kind("some file names do not match the pattern of the units, which must cover the extension too", "unit_pattern")
	SplitSeries     = kind("DICOM files of one series are not one unit, so a person is protected less than ε says: group them by a tag such as PatientID, or read some slices of each series", "unit_tag", "slices")
	Strangers       = kind("one unit seems to hold the images of several people, who then count as one: give each person a name")
	Copies          = kind("some images are there more than once, pixel for pixel: ε holds for each copy on its own. Remove the copies, and do not oversample")
	CountedOnce     = kind("some images are there more than once, pixel for pixel: such copies count once, so oversampling has no effect")
	Mislabelled     = kind("some images are there more than once, pixel for pixel, under different labels: correct the labels")
	ManyUnits       = kind("there are far more units than are declared: declare about how many there are", "nominal_size")
	NominalIsOff    = kind("the declared size is off by more than a factor of two: ε stays right, but steps, noise and advice are for the declared number", "nominal_size")
	WillBeNoise     = kind("a run will stop, since the noise exceeds what the images can teach: take a larger ε, or skip the check called noise", "epsilon", "skip_checks")
	UnclearCohort   = kind("the folder has lost or changed earlier units, or has only a few new ones: say which cohort the run reads", "cohort")
	SharedImage     = kind("units of two cohorts share an image, such as a test card: remove it, or give one person one name", "ignore")
	UnclearPerson   = kind("it is unclear whether a unit is an earlier person, or one who has withdrawn: give it another id, or take it out", "ignore")
	OtherDomain     = kind("some of the images belong to another data domain: charge the run to that one, or take them out", "name", "ignore")
	Regrouped       = kind("the images are grouped into other units than in an earlier run: group them as that run did", "unit_folder", "unit_column")
	OtherAppearance = kind("the synthetic images would not make one data set with an earlier cohort's: declare its settings", "size", "channels", "window")
	UnclearScore    = kind("the score cannot use the folder's test images, or a few units would decide whether it does: say on which images it is taken", "score_on")
)

// Scans and pixels.
var (
	Volumes       = kind("there are volumes or stacks: say how many slices of each are read", "slices")
	Unstacked     = kind("some files belong to no volume or series, so all of them are read, and not a number of slices")
	FirstVolume   = kind("some NIfTI files hold several volumes, and only the first is read: say which sequences are", "sequences")
	Sequences     = kind("the volumes come in several sequences: say which are read, and see that each case has them on one grid", "sequences")
	WholeSlide    = kind("there are whole slides: cut them into tiles with a library such as OpenSlide, a folder for each slide")
	Channels      = kind("there are files with channels that are not RGB: save one channel, or convert them to RGB")
	SkippedDICOM  = kind("DICOM files such as scouts, dose pages and reports are not trained on", "skip_dicom")
	SeriesRead    = kind("there are several kinds of DICOM series, and not all may be read", "series")
	MixedDICOM    = kind("the files are of several kinds, such as DICOM scouts or dose pages: say which are skipped", "skip_dicom")
	MixedSeries   = kind("the DICOM series are of several kinds, by modality, plane or description: say which are read", "series")
	BurnedIn      = kind("DICOM files declare burned-in text, whose strokes a run would spread over the images: cut it off, and see on the contact sheet whether all is gone", "crop_margins")
	Deep          = kind("images with more than 8 bits a channel need a window", "window")
	MaybeCT       = kind("a few units would decide whether the images are CT: declare a window, such as -160..240 for soft tissue", "window")
	MaybeInverted = kind("a few units would decide whether the lowest value is white: declare MONOCHROME1 or MONOCHROME2", "photometric")
	CT            = kind("the values look like Hounsfield units, and get a window for soft tissue: -1350..150 is for lungs, -450..1050 for bone", "window")
	Flat          = kind("some images have hardly more than one shade: check their range of values and the window", "window")
	Transparent   = kind("there are transparent pixels: say whether white or black lies behind them", "background")
	Lying         = kind("some files say that their images are turned or mirrored", "upright")
	MixedSizes    = kind("the images have different sizes", "resize")
	MixedColours  = kind("some images are grey and some in colour", "channels")
	RareColour    = kind("a few units would decide whether the images are in colour: declare them grey or rgb", "channels")
	RareSize      = kind("a few units would decide the size of the images: declare it", "size", "resize")
	Shrunk        = kind("the images will lose much detail when they are scaled down: crop them, or take a larger size", "size")
	Enlarged      = kind("the images will be enlarged, which adds time and noise but no detail: take a smaller size", "size")
	Reshaped      = kind("the images will be padded or stretched to one shape", "resize")
	Margins       = kind("most images get margins, which the run would learn to draw: fill the frame, which crops the centre", "fill")
)

// The base and the encoder.
var (
	BadBase       = kind("the base cannot be loaded", "base")
	GreyBase      = kind("the base is for grey images, so colours are lost", "base")
	PoorPrompts   = kind("the classes' names become the prompts, and some are mere codes or too long: describe the images in the config key adapter.prompts")
	TooLarge      = kind("the size is too large for the base, so the run will be slow and its images poor", "size")
	LargerSize    = kind("there is time for sharper images, at a larger size", "size")
	SeenCIFAR     = kind("the base is google/ddpm-cifar10-32, which was made from CIFAR-10: if your images are from there, name another", "base")
	SmallBase     = kind("there is time for a larger base, but it could not be loaded, or may not suit these images: name one", "base")
	NoEncoderTime = kind("the run has no pre-trained encoder, which draws objects rather than textures: it needs more hours on this machine", "hours")
	TooSmall      = kind("the images are too small for the encoder to draw objects: take a larger size", "size")
	UsesEncoder   = kind("the guide uses the pre-trained encoder DINOv2, which must not have been trained on your images")
	BadConfig     = kind("no config can be written: check the form of the options, such as a window of 0..4095, 0.5%..99.5%, minmax or dicom")
)
