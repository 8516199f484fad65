"""Reads examples from the containers that Python programs keep them in.

Errors quote no label, group, path or count, because a notebook saves them.
"""

import copy
import hashlib
import itertools
import numbers
import os
import random
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import PurePath
from typing import Any

from dploda import label_table, people, pixels
from dploda.classes import Classes
from dploda.origins import Origin, Origins
from dploda.pairing import aligned, per_image, refuse_other_orders, scalar
from dploda.regions import Regions

IMAGE_COLUMNS = ("image", "img", "path", "image_path", "file", "filename", "file_name", "filepath", "pixel_values")
LABEL_COLUMNS = ("label", "labels", "class", "target")
IMPLICIT_CLASS = "all"  # of images that have regions and no label

MASK_SUFFIX = re.compile(r"(?i)[-_ .](mask|segmentation|seg|gt)s?([-_ ]?\d+)?$")
MASK_FOLDER = re.compile(r"(?i)masks|ground[-_ ]?truths?|gt|segmentations?|labels(t[rs])?")

RANDOM = ("an item of the data set differs when it is read twice, so an interrupted run could not resume: "
          "remove its random transforms (the run does its own augmentation)")


class Examples:
    """The images, classes and groups of arrays, a DataFrame, or a torch or Hugging Face data set.

    The constructor reads every item once, and images() a second time. earlier is that of label_table.of.
    """

    def __init__(self, data: Any, labels: Any, groups: Any, image_column: str | None, class_names: Sequence[Any], earlier: bool = False,
                 regions: Regions | None = None) -> None:
        if isinstance(data, Mapping) or not (hasattr(data, "__len__") and hasattr(data, "__getitem__")):
            raise TypeError(f'a {type(data).__name__} is no sequence of images: pass one split, as data["train"], or a loader\'s .dataset')
        if len(data) == 0:
            raise ValueError("there are no images")
        refuse_other_orders(labels, groups, data)
        self.rows = rows_of(data)
        self.digests: list[bytes] = []  # of items that are computed on access
        self.extents: list[pixels.Extent] = []  # of the images that are arrays
        first = as_row(self.rows[0])
        self.image_column = find_column(first, image_column, "image_column", IMAGE_COLUMNS)
        self.regions = regions or Regions()
        marks = self.regions.given
        self.region_column = find_column(first, as_column(marks), self.regions.keyword) if isinstance(marks, str | int) else None
        if unlabelled := marks is not None and labels is None and not class_names:
            labels, class_names = [IMPLICIT_CLASS] * len(data), [IMPLICIT_CLASS]
        first = {name: value for name, value in first.items() if name != self.region_column and not (unlabelled and name in LABEL_COLUMNS)}
        self.class_names = [str(name) for name in class_names]
        label_column = find_column(first, labels, "labels", LABEL_COLUMNS) if isinstance(labels, str | None) else None
        group_column = find_column(first, groups, "groups") if isinstance(groups, str) else None
        own_column = label_column or next((name for name in LABEL_COLUMNS if name in first), None)
        label_columns = [label_column] if label_column else list(labels) if label_table.are_columns(labels, first) else []
        self.kept = list(dict.fromkeys(name for name in (own_column, group_column, *label_columns, *filter(people.is_person, first)) if name))
        self.named_columns = label_column or label_columns or None, group_column  # labels and groups of more rows like these
        columns, paths = self.read()
        self.marks = [] if marks is None or self.region_column else aligned(marks, self.regions.keyword, data, paths)

        self.groups: list[str] | None = None
        if groups is not None:
            self.groups = [group_name(group) for group in (columns[group_column] if group_column else per_image(groups, "groups", data, paths))]
        classes = Classes(class_names)
        if label_columns:
            label_column = label_columns[0]
            given = [scalar(list(row)) for row in zip(*(label_table.named(columns[name], data, name) for name in label_columns), strict=True)]
        else:
            given = per_image(labels, "labels", data, paths)
        self.table = label_table.of(given, label_columns or label_table.names_of(labels), classes, self.units(), earlier)
        self.classes: list[int] = []
        self.labels_are_names, origins = True, [Origin()] * len(self)
        if self.table is None:
            if len(label_columns) > 1:
                raise ValueError("these columns are one-hot: pass them as a DataFrame, or leave class_names out")
            given = columns[label_column] if label_column else per_image(classes.from_one_hot_frame(labels), "labels", data, paths)
            given = [list(label) if isinstance(label, tuple) else label for label in given]
            origins = Origins(own_column, not all(isinstance(label, str) for label in given)).of(data, columns.get(own_column or ""))
            self.classes = classes.indices(given, classes.named_by(labels, given) or origins, separate=label_column is None)
            self.labels_are_names = classes.are_names(given) and len(getattr(labels, "columns", ())) < 2
        files = [path or origin.path for path, origin in zip(paths, origins, strict=True)]
        self.remarks = people.remarks(columns | people.index_columns(data), files, self.units(), len(class_names))
        self.people = [] if self.groups else list(self.remarks)
        if has_masks([PurePath(file) for file in files if file]):
            self.remarks.append("some files are called like masks of others, and would be trained on: take them out")
        if groups is None and 2 in first:
            self.remarks.append("the items have more than an image and a label, and the rest is not used: if it says whose each image is, pass it as groups=")

    def __len__(self) -> int:
        return len(self.rows)

    def units(self) -> Sequence[Any]:
        return self.groups or range(len(self))

    def read(self) -> tuple[dict[str, list[Any]], list[str | None]]:
        """Returns the kept columns, and the images' paths where they have some."""
        columns: dict[str, list[Any]] = {name: [] for name in self.kept}
        paths = []
        for i in range(len(self)):
            row = as_row(self.rows[i])
            image = row[self.image_column]
            if not (isinstance(self.rows, list | tuple) or hasattr(self.rows, "dtype")):
                self.digests.append(self.digest(row))
            if not pixels.is_file(image):
                self.extents.append(pixels.Extent.of(image))
            for name, values in columns.items():
                values.append(scalar(row.get(name)))
            paths.append(path_of(image))
        if 0 < len(self.extents) < len(self):
            raise ValueError("some images are arrays, and others paths or PIL images: make them alike")
        return columns, paths

    def images(self) -> Iterator[Any]:
        for i in range(len(self)):
            row = as_row(self.rows[i])
            if self.digests and self.digest(row) != self.digests[i]:
                raise ValueError(RANDOM)
            yield row[self.image_column]

    def held_out(self) -> tuple[Examples, Examples]:
        """Divides public examples without regions into nine tenths for training, and test images."""
        units = list(dict.fromkeys(self.units()))
        test = set(random.Random(0).sample(units, len(units) // 10 + 1))
        return self.part([unit not in test for unit in self.units()]), self.part([unit in test for unit in self.units()])

    def part(self, chosen: list[bool]) -> Examples:
        def of(values: Iterable[Any]) -> list[Any]:
            return list(itertools.compress(values, chosen))

        part = copy.copy(self)
        part.rows = [self.rows[i] for i in of(range(len(self)))]
        part.digests, part.extents, part.classes, part.groups = of(self.digests), of(self.extents), of(self.classes), self.groups and of(self.groups)
        part.table = self.table and self.table._replace(columns={name: of(values) for name, values in self.table.columns.items()})
        return part

    def annotations(self) -> Iterable[Any]:
        """Each image's mask or boxes. Those in the items are read again, as all may not fit into memory."""
        return (as_row(self.rows[i])[self.region_column] for i in range(len(self))) if self.region_column else self.marks

    def digest(self, row: Mapping[Any, Any]) -> bytes:
        image = row[self.image_column]
        if hasattr(image, "getexif"):
            content = repr((image.size, image.mode)).encode() + image.tobytes()
        else:
            content = ascii(image).encode() if pixels.is_file(image) else pixels.as_array(image).tobytes()
        return hashlib.sha256(content + ascii([scalar(row.get(name)) for name in self.kept]).encode()).digest()


def rows_of(data: Any) -> Any:
    """Returns data in a form that is indexed by position."""
    if hasattr(data, "iloc"):
        return data.to_dict("records") if data.ndim == 2 else data.tolist()
    if hasattr(data, "cast_column") and data.format["type"] != "custom":
        # Undecoded, the files give the same pixels as in a folder, so the ledger recognises them.
        from datasets import Image

        data = data.with_format("numpy")
        for name, feature in data.features.items():
            if isinstance(feature, Image):
                data = data.with_format(None).cast_column(name, Image(decode=False))
    return data


def as_row(item: Any) -> Mapping[Any, Any]:
    if isinstance(item, tuple):
        return dict(zip(("image", "label", *range(2, len(item))), item, strict=False))
    return item if isinstance(item, Mapping) else {"image": item}


def as_column(key: str | int) -> Any:
    """Takes a place in a tuple too."""
    return "label" if key == 1 else key


def find_column(row: Mapping[str, Any], name: str | None, keyword: str, usual: Iterable[str] = ()) -> str:
    found = [column for column in (usual if name is None else [name]) if column in row]
    if len(found) != 1:
        raise ValueError(f"there is no column {name!r}" if name else f"pass {keyword}=: the data have no single column of a usual name ({', '.join(usual)})")
    return found[0]


def path_of(image: Any) -> str | None:
    path = image.get("path") if isinstance(image, Mapping) else getattr(image, "filename", image)
    return os.fsdecode(path) or None if isinstance(path, str | os.PathLike) else None


def has_masks(files: Sequence[PurePath]) -> bool:
    """The program judges by the pixels, and does not get these names."""
    masks = {file for file in files if MASK_SUFFIX.search(file.stem) or MASK_FOLDER.fullmatch(file.parent.name)}
    return bool({MASK_SUFFIX.sub("", file.stem) for file in masks} & {file.stem for file in files if file not in masks})


def group_name(value: Any) -> str:
    if not isinstance(value, str | numbers.Real) or value != value or value == "":
        raise ValueError("a group is missing, or is neither a string nor a number: give every image one, of its own if it belongs to nobody else")
    return str(value)
