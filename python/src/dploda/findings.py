"""Retells what the program says of private images without file names, values or counts.

Only the sentences in this file are ever returned, with names that the caller gave, so an unknown message cannot leak.
"""

import re
from collections.abc import Sequence

from dploda.people import COUNT_PEOPLE, IN_NAMES, LESS_THAN_EPSILON


class Advice:
    """A cause, and a remedy that a caller has followed by giving all of some keywords."""

    def __init__(self, cause: str, remedy: str, *keywords: str) -> None:
        self.cause, self.remedy, self.keywords = cause, remedy, [name + "=" for name in keywords]

    def tell(self, given: set[str]) -> str:
        return f"{self.cause}, in spite of {' and '.join(self.keywords)}" if given.issuperset(self.keywords) else f"{self.cause}: {self.remedy}"


class Alternative(Advice):
    """Advice beside a remedy that the cause names already."""

    def tell(self, given: set[str]) -> str:
        return self.cause if given.issuperset(self.keywords) else f"{self.cause}, or {self.remedy}"


type Sentences = dict[str, str | Advice]  # by the pattern of the program's line

ABOUT_PEOPLE: Sentences = {
    "file names suggest": f"{IN_NAMES}. unit_pattern= makes part of the name the unit, as \"UNIT_slice*\" does; then let nominal_size count people",
    "the folders suggest": Advice(f"the folders suggest people or objects with several images each: {LESS_THAN_EPSILON}", f"pass unit_folder=, {COUNT_PEOPLE}", "unit_folder"),
    "several images have the same value": f"a column of a table seems to name people with several images each: {LESS_THAN_EPSILON}. "
                                          f"Pass it as unit_column=, with units= for a second table, {COUNT_PEOPLE}",
    "the array .* is not used": f"an array seems to say whose each image is: {LESS_THAN_EPSILON}. Pass it as unit_array=, {COUNT_PEOPLE}",
}

DAMAGED = Alternative("there are files that are damaged, or no images in a format that is read: remove them", "pass data__unusable=\"leave_out\"", "data__unusable")
UNUSABLE = re.compile("files? cannot be used|no image that can be|such files")  # for any reason

# Why a row makes its image unusable. The file is sound then.
OF_ROWS: Sentences = {
    "attributes does not cover|fit no single bin": Alternative("a cell is no declared value, or fits no single bin, as >89 beside an edge above 89: correct it, move the edge", "pass other=\"unknown\"", "other"),
    "has no class in the table": Alternative("some images have no row in the table, or no class there: give them one", "pass data__unusable=\"leave_out\"", "data__unusable"),
    "has two classes in the table|two rows disagree|held out by one row": "two rows of the table disagree about an image: keep one of them",
    "has a class in the (table|manifest) that|is of no class that": Alternative("an image has a class that is not in class_names: declare it", "pass data__unusable=\"leave_out\"", "data__unusable"),
    "is of several classes|in the columns of the classes|hold 1 for several classes": "the columns are not one-hot: for several labels an image, pass class_names=None and label=\"*\"",
    "is called like another image": "a row of the table fits several images: put the folders in front of the names",
}

OF_LABELS: Sentences = {
    "would publish that the column.*--values": "a label has a value that only a few units have, and values are published: name the public ones with values={COLUMN: [...]}",
    "has empty or uncertain cells": "the first label is unknown for only a few units, which the run would publish: pass empty={COLUMN: \"unknown\"}, or drop those images",
    "that make it a list": "only a few units make a label a list: correct their cells, or pass separator={COLUMN: SIGN}, with \"none\" if it is no list",
    "cells that are not empty": "a label is known for only a few units, which its name would publish: leave it out",
    "would publish that the column.*write bare numbers": "only a few units have a symbol beside a label's numbers: write bare numbers",
    "identifiers or free text|most values of a label": "a label seems to hold identifiers or free text, which would be published: leave it out, or pass values={COLUMN: [...]}",
    "names of people, addresses|which may be names": "a label seems to hold names of people, addresses or dates, which would be published: leave it out, or pass values={COLUMN: [...]}",
    "different numbers|they are measurements|is a class of its own": "a label holds many numbers: pass the edges of a few bins, as bins={COLUMN: [40, 60]}. Coordinates of boxes are no labels",
    "if the cells are lists": "if a label's cells are lists, pass separator={COLUMN: SIGN}",
    "numbers with decimal commas, or lists": "a label may hold numbers with decimal commas, or lists: pass bins={COLUMN: [...]} for numbers, or separator={COLUMN: \",\"} for lists",
    "names of several words": "a label may hold names of several words, or lists: pass separator={COLUMN: \"none\"} for names, or separator={COLUMN: \" \"} for lists",
    "if 1,250 is": "a label's commas or points may be decimal signs, or mark thousands: pass decimal={COLUMN: \",\"} or \".\"",
    "marks a missing value": "a label has a number such as -1 or 999 that may mark a missing value: list every such number, as in missing={COLUMN: [-1, 999]}, and add \"NA\" if the others are measurements",
    "percentages beside bare": "a label has percentages beside bare fractions: write all of them one way",
    "edges are in percent": "a label holds percentages, so its edges are in percent too: write 50 for a half",
    "multi-hot vectors": "a label holds multi-hot vectors as text, or of different lengths: give each place a column",
    "nested lists or objects|vectors of numbers|as masks or boxes have": Advice("a label holds vectors of numbers, as masks and boxes do", "pass those as masks= or boxes=", "masks", "boxes"),
    "have several rows, which differ": "many images have several rows, which differ: pass separator={COLUMN: \"|\"} if each row is one finding, or else keep one row for each image",
    "if -1 is uncertain": "a label's -1 may mean no or uncertain: pass uncertain=\"unknown\", or values={COLUMN: [-1, 1]}",
    "columns can be labels|counting each item|values in all": "at most 64 labels with 256 values in all are possible, counting each item of a list: leave some out",
    "(as its label|tells no images apart).*--empty": "a label has a value without images, or only one value: leave it out or, if its empty cells mean no, pass empty=\"no\"",
    "(as its label|tells no images apart)(?!.*--empty)": "a label has a value without images, or only one value: correct it, or leave it out",
    "has undeclared (items|values)": "a label has values that values= does not name: they count as unknown or, in a list, are left out",
    "the empty cells of .* are read as unknown": "the empty cells of a list are read as unknown: pass empty={COLUMN: \"no\"} if they mean that no item applies",
    "differ in capitals, spaces or signs only|differ only in capitals: spell": "two values or names differ only in capitals, spaces or signs: if they mean the same, spell them alike",
    "names two labels": "two labels, or items of lists, have the same name: rename one",
    "something is declared of": "a keyword such as bins= names a column that is no label; labels without a name are called \"label\", or \"label_0\" and so on",
    "takes no other declaration": "the first label is the class, since class_names is given, and takes no keyword such as bins=: leave one of them out",
    "needs bins if it is binned|needs a separator if|decimal sign or a symbol only": "a label takes either bins= and decimal=, or values= and separator=",
    "ascending edges": "the edges in bins= must be finite and ascending",
    "for its empty, uncertain or other cells|so its empty, uncertain": "empty=, uncertain= and other= take \"unknown\" or one of the label's values; for a list, \"unknown\" or \"no\"",
    "has the value .* twice|control characters|separator within a value": "a label's values must differ, and hold neither control characters nor the separator",
    "these are rare or long": "some classes are rare or have long names, and names are published: declare those that anybody may know in class_names",
    "as programs write a missing label": "some labels are missing: pass empty={COLUMN: \"unknown\"} to keep those images, or drop them",
    "describe boxes": "the table describes boxes, which are not read: whole images get their labels, and no boxes will come out",
    "cannot be joined|in its column of the same name": "the tables cannot be joined: give them a key column of the same name, whose other columns of one name agree",
    "whose cells in its columns count as empty": "a joined table has no row for some images, whose labels in it count as empty",
    "names no images that are there|none of .* names images": "the table names none of the images: check table= and image=",
    "are for a table": "label=, image= and sheet= need a table that names the images, and exclude paths=",
    "it is (not text in UTF-8|compressed|a damaged|an archive or|a workbook of Excel)|a quotation mark stands|more values than the first line":
        "the table cannot be read: save it as CSV in UTF-8, with a name for each column",
    "set aside.*will come without masks": "masks or boxes are set aside: the synthetic images will come without them",
}

OF_REGIONS: Sentences = {
    "has no annotation": "some images have no mask: give them one or, if they show no region, pass unannotated=\"empty\"",
    "bring them to one size|resample the mask|another size than the image's other": "a mask has another size than its image: scale it by nearest neighbour",
    "has an object outside them|box of negative size": "a box lies outside its image, or has a negative size: boxes are xmin, ymin, xmax and ymax in pixels",
    "annotations that cannot be read": Alternative("there are annotations that cannot be read: save them as masks, COCO, YOLO, VOC or a table of boxes", "pass annotations=\"none\"", "annotations"),
    "no image takes|image_id it does not list": "some annotations belong to no image: correct their names or, if the other images show no region, pass unannotated=\"empty\"",
    "A run reads one format|mark the same category|is not read beside": "the annotations lie in several formats or files: name the right one with annotations=",
    "whether the regions are boxes or outlines|with keypoints, or polygons": Advice("it is unclear whether the regions are boxes", "pass boxes=True, or boxes=False for outlines", "boxes"),
    "decide whether the images in": Advice("a few units would decide whether a folder's images show no region", "pass unannotated=\"empty\", or give each a mask", "unannotated"),
    "counts as annotated": Advice("a few units' annotations would decide which folders are trained on or held out", "pass train= and test=", "train", "test"),
    "whether the value 255|masks have blurred edges|has blurred them|background is black": "it is unclear which values of the masks are regions: pass kinds={NAME: [VALUES]}",
    "coordinates in fractions|pixels or fractions": "some coordinates are fractions of the image's sides, and others pixels: give all in pixels",
    "objects lie outside their images": "many boxes lie outside their images: boxes are xmin, ymin, xmax and ymax in pixels",
    "only one or two pixels|covers most images entirely|top left quarter": "the regions are specks, cover the images or lie in one corner: check their coordinates and values. "
                                                                           "If they are right, pass skip_checks=\"masks\"",
    "lies elsewhere in space|has a fourth dimension": "a NIfTI mask has another origin or spacing than its image, or several channels: resample it, with one value for each category",
    "not in UTF-8: save|not valid JSON|no XML in the form|entry \\d+ of|inside a cell of another row": "a file of annotations or labels is damaged, or not in UTF-8: export it again",
    "categories different names": "two files give the categories different names: pass kinds={NAME: NUMBER}",
    "may rotate the boxes|centres of the boxes": Advice("it is unclear what the columns of the boxes mean", "pass box_columns=", "box_columns"),
    "gives it more than": "an image has too many objects or vertices: cut it into tiles, or simplify its outlines",
    "categories are published": "some categories are rare or have long names, and names are published: declare those that anybody may know with kinds=",
    "more than 16 categories": "there are more than 16 categories: select or join some with kinds={NAME: [VALUES]}",
    "names none of the categories found": "a name in kinds= is none of the categories that were found: correct it, or give its values, as in kinds={NAME: [1, 2]}",
    "no category has the values": "the masks or boxes have values that kinds= does not name, which count as background",
    "no image has a region": "no image has a region: check the masks' values",
    "no masks or boxes of the images were found": "no masks or boxes were found: say with annotations= where they lie",
    "the regions fill most images": "the regions fill most images, so one value may be the background: name the others with kinds={NAME: [VALUES]}",
    "annotations do not tell whether": "EXIF data turn some images: see with preview(contact_sheet=True) whether their outlines fit, and else pass unturned=True",
    "flags for masks and boxes cannot apply": "this base or method draws no masks or boxes: leave out base= or method=",
}

SENTENCES: Sentences = {
    r"DICOM \w+ of an earlier one|are of one series": Advice("DICOM files of one patient, study or series are not one unit, so a person is protected less than ε says",
                                                            f"pass unit_tag=\"PatientID\" (or StudyInstanceUID, SeriesInstanceUID), {COUNT_PEOPLE}", "unit_tag"),
    "of two declared units": "a folder or a column seems to name people whose images lie in several units, and who are protected less than ε says: make it the unit",
    "single slices are units": "single slices are units, since they share no series or unit with another file: group them by person with groups=, unit_tag= or unit_folder=",
    "units group nothing": "each unit has a single image: take the units from something that a person's images share or, if each person has one image, leave them out",
    "an image but no unit": "some images have an empty unit: fill it in or, if they belong to nobody else, pass unit_fallback=\"image\"",
    "belong to no volume": "some files belong to no volume or series, so all of them are read, whatever slices= says",
    "for their DICOM tags": "DICOM files such as scouts, dose pages and reports are not trained on: skip_dicom= chooses the kinds",
    "DICOM scouts|kinds of their files": Advice("the files are of several kinds, such as DICOM scouts or dose pages", "pass skip_dicom=\"localizer,screen_save\", other kinds or \"none\"", "skip_dicom"),
    "burned-in text.*cut it off": "DICOM files declare burned-in text, whose strokes a run would spread over the images: crop_margins=\"top=12,left=5\" cuts off these percentages",
    "burned-in text.*contact sheet": "DICOM files declare burned-in text: see with preview(contact_sheet=True) whether the cropping has removed all of it",
    "to an earlier one of the same class|there more than once": "some images are there more than once, pixel for pixel: ε holds for each copy on its own. Remove the copies, and do not oversample",
    "one unit of strangers|strangers may count as one|call a missing value": "one unit seems to hold the images of several people, who then count as one: give each person a name",
    "a run will stop, since the noise": Alternative("fit will stop, since the noise exceeds what the images can teach: take a larger epsilon=", "pass skip_checks=\"noise\"", "skip_checks"),
    "augmented copy": "some files are called like augmented copies of others: ε holds for each copy on its own. Remove the copies",
    "under different labels": "some images are there more than once, pixel for pixel, under different labels: correct the labels",
    "like an earlier one but for": "some units' names differ only in capitals, spaces, punctuation or zeros, and count as two: spell each person one way",
    "far fewer (image|unit)s": "there are far fewer units than nominal_size declares, so the noise would drown them: it counts images or, with groups, groups",
    "far more (image|group|unit)s|so many more": "there are far more units than nominal_size declares: declare about how many there are",
    "are declared: ε stays right": "nominal_size is off by more than a factor of two: ε stays right, but steps, noise and advice are for the declared number",
    "has no image[,:] so": "a class has no image: correct the labels, or take it out of class_names",
    "fewer than (five|5) ": "a class has fewer than five units, and a finished run proves that it is not empty: join it with another class, or leave it out",
    "the smallest class.*WARNING": "the smallest class has too few units for this ε, and the noise will hide most of what sets it apart",
    "hold a single unit": "most classes hold a single unit, so their names would publish who the units are: take classes and groups from different columns",
    "may be people|called like persons": "the classes seem to be people, and their names would be published: say with paths= which folders are the classes",
    "are blank as the run": "the images, or those of a class, are blank as the run would see them: check their range of values, window= and background=",
    "hardly more than one shade, such": "some images have hardly more than one shade: check their range of values and window=",
    "lose much detail": "the images will lose much detail when they are scaled down: crop them, or pass a larger size=",
    "will be enlarged": "the images will be enlarged, which adds time and noise but no detail: pass a smaller size=",
    "will be (padded|stretched)": "the images will be padded or stretched to one shape: resize= declares another",
    "colours are lost": "the base is for grey images, so colours are lost",
    "Beyond \\d+ a run is slow": "the size is too large for the base, so the run will be slow and its images poor",
    "is truncated|is damaged|no images of a known kind": DAMAGED,
    "bits a channel|need a window": Advice("images with more than 8 bits a channel need a window", "pass window=, such as \"0..4095\" or \"0.5%..99.5%\"", "window"),
    "look like Hounsfield": "the values look like Hounsfield units, and get a window for soft tissue: window=\"-1350..150\" is for lungs, \"-450..1050\" for bone",
    "whether the images are CT": Advice("a few units would decide whether the images are CT", "pass window=, such as \"-160..240\" for soft tissue", "window"),
    "several volumes .*only the first": "some NIfTI files hold several volumes, and only the first is read",
    "several channels|vectors that are not RGB|may hold channels": "there are files with channels that are not RGB: save one channel, or convert them to RGB",
    "get margins": "most images get margins, which the run would learn to draw: fill=True fills the frame and crops the centre",
    "data.transform.window must": "window= takes two whole numbers such as \"0..4095\", two percentiles such as \"0.5%..99.5%\", \"minmax\" or \"dicom\"",
    "transparent pixels": Advice("there are transparent pixels", "pass background=\"white\" or \"black\"", "background"),
    "whether the synthetic images are in colour": Advice("a few units would decide whether the images are in colour", "pass channels=\"grey\" or \"rgb\"", "channels"),
    "the size of the synthetic images": Advice("a few units would decide the size of the images", "pass resize=\"HEIGHTxWIDTH\"", "resize"),
    "^(?!.*are of one series).*(data.slices|--slices)": "there are volumes or stacks: slices= says how many slices of each are read",
    "is no class of data.class_names|labels beyond": "a folder or a label is not in class_names: declare it, or leave it out with ignore=",
    "no folder for each class|folders within folders|folder within a class": Advice("the folders do not show which images have which class", "pass paths=, such as \"CLASS/*/*\", or table=", "paths", "table"),
    "no such table|has no column": "the table, or a column of it, is not there: check table=, image=, label= and unit_column=",
    "masks seem|hold masks": "masks may lie among the images: remove them, or leave them out of a folder with ignore=. If they are none, pass skip_checks=\"masks\"",
    "^ *not used: ": "some files in the folder are not used",
    "would count twice": "a file is there twice through a link, so it would count twice: remove the link",
    "do not match data.unit_pattern": "some file names do not match unit_pattern=, which must cover the extension too",
    "has floats that|numbers outside 0 to 255|nothing but 0 and 1": "the range of the array's values is unclear: save uint8, or pass the array itself with window=",
    "has the shape|dimensions; images": "an array does not have the shape of images [n, height, width, channels], or of one label for each",
    "different lengths": "the arrays of images and labels differ in length",
    "encoder would draw": "the run has no pre-trained encoder, which draws objects rather than textures: it needs more hours= on this machine",
    "encoder, but the config has none": "the run has no pre-trained encoder, since it could not be downloaded: pass its folder as encoder=",
    "which was made from CIFAR-10": "the base is google/ddpm-cifar10-32, which was made from CIFAR-10: if your images are from there, pass another as base=",
    "encoder draws no objects": "the images are too small for the encoder to draw objects: pass a larger size=",
    "the guide uses DINOv2": "the guide uses the pre-trained encoder DINOv2, which must not have seen your images",
    "but the config keeps builtin": "there is time for a larger base, but it could not be loaded, or may not suit these images: name one with base=",
    "is no base|there is no base|not a base": "the base cannot be loaded: check base=",
}

# The flags of init, by which a message that is not in the table still shows what it is about.
FLAG = re.compile(r"--(archives|background|base|channels|crop-margins|empty|fill|follow-links|gradients|hours|ignore|image|label|other|paths|resize|score-on|separator|sheet|size|"
                  r"skip-checks|slice-middle|slice-plane|table|test|train|unit-array|unit-column|unit-folder|unit-pattern|unit-tag|units|window)\b")


NO_EFFECT = re.compile(r"^ *(--[a-z-]+) .*has no effect|so that (--.*) cannot apply|(--sheet) is for a workbook|(--test or --test-table) names no|(--slice-middle and --slice-plane) choose")


def keyword(flag: str) -> str:
    return flag.removeprefix("--").replace("-", "_") + "="


def retell(lines: list[str], has_units: bool = False, words: Sequence[str] = ()) -> list[str]:
    """has_units leaves out the advice to declare some. words are the command's arguments, which no advice repeats."""
    given = {keyword(word.partition("=")[0]) for word in words if word.startswith("--")}
    columns = [word.removeprefix("--label=") for word in words if word.startswith("--label=")]
    of_rows = any(re.search(pattern, line) for pattern in OF_ROWS | OF_REGIONS for line in lines)
    told = []
    for line in lines:
        found = matching(OF_ROWS | OF_LABELS | OF_REGIONS, line, given)
        if column := next((name for name in columns if re.search(f'(column|label|cells of) "{re.escape(name)}"', line)), None):
            found = [f"{column!r}: {sentence.replace('COLUMN', repr(column))}" for sentence in found]
        if ignored := NO_EFFECT.search(line):
            found = [" and ".join(keyword(flag) for flag in re.findall(r"--[a-z-]+", ignored[ignored.lastindex or 0])) + " has no effect on these images and labels"]
        if not found or not column:
            found += matching(ABOUT_PEOPLE | SENTENCES, line, given)
        if UNUSABLE.search(line) and not of_rows:
            found.append(DAMAGED.tell(given))
        if not found and (new := [name for name in map(keyword, dict.fromkeys(FLAG.findall(line))) if name not in given]):
            found = [f"dploda advises {' or '.join(new)} for these images"]
        told += [sentence for sentence in found if not (has_units and sentence in matching(ABOUT_PEOPLE, line, given))]
    return list(dict.fromkeys(told))


def matching(sentences: Sentences, line: str, given: set[str]) -> list[str]:
    return [sentence if isinstance(sentence, str) else sentence.tell(given) for pattern, sentence in sentences.items() if re.search(pattern, line)]


def of_init(output: str, has_units: bool, words: Sequence[str] = ()) -> list[str]:
    """Retells the remarks of `dploda init`: the indented lines of its first paragraph."""
    lines = output.replace("\r\n", "\n").split("\n\n")[0].splitlines()[1:]
    return retell([line for line in lines if not re.match(r" *(kind |As flags|read as: |the names of the classes|the categories, whose|Look at the )", line)], has_units, words)
