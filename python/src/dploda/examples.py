"""Reads examples from the containers that Python programs keep them in.

Errors quote no label, group, path or count, because a notebook saves them.
"""

import numbers
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

import numpy as np

IMAGE_COLUMNS = ("image", "img", "path", "image_path", "file", "filename", "file_name", "filepath", "pixel_values")
LABEL_COLUMNS = ("label", "labels", "class", "target")


class Examples:
    """Yields (image, class index, group) from arrays, a DataFrame, or a torch or Hugging Face data set."""

    def __init__(self, data: Any, labels: Any, groups: Any, image_column: str | None, class_names: Sequence[Any]) -> None:
        if isinstance(data, Mapping) or not (hasattr(data, "__len__") and hasattr(data, "__getitem__")):
            raise TypeError(f'a {type(data).__name__} is no sequence of images: pass one split, as data["train"], or a loader\'s .dataset')
        if len(data) == 0:
            raise ValueError("there are no images")
        self.image_column = image_column
        self.labels = per_image(labels, "labels", len(data))
        self.groups = per_image(groups, "groups", len(data))
        self.indices = {name: i for i, name in enumerate(class_names)}
        self.numbers_are_indices = all(isinstance(name, str) for name in class_names)
        own = own_class_names(data, labels)
        # A data set may number its classes in another order than class_names does.
        self.numbered = own if set(own) & set(class_names) else list(class_names)
        self.labels_are_names = False  # known after iterating
        self.rows = rows_of(data)

    def __len__(self) -> int:
        return len(self.rows)

    def __iter__(self) -> Iterator[tuple[Any, int, str | None]]:
        for i in range(len(self)):
            row = self.rows[i]
            if isinstance(row, tuple):
                row = dict(zip(("image", "label"), row, strict=False))
            elif not isinstance(row, Mapping):
                row = {"image": row}
            image = row[find_column(row, self.image_column, "image_column", IMAGE_COLUMNS)]
            label = self.labels[i] if isinstance(self.labels, list) else row[find_column(row, self.labels, "labels", LABEL_COLUMNS)]
            group = None
            if self.groups is not None:
                group = group_name(self.groups[i] if isinstance(self.groups, list) else row[find_column(row, self.groups, "groups")])
            yield image, self.class_index(scalar(label)), group

    def class_index(self, label: Any) -> int:
        if isinstance(label, list):
            if sorted(label) != [0] * (len(self.numbered) - 1) + [1]:
                raise ValueError("each image needs exactly one class: a name, an index into class_names, or a one-hot row")
            label = self.numbered[label.index(1)]
        elif self.numbers_are_indices and isinstance(label, int | float):
            label = self.numbered[int(label)] if label in range(len(self.numbered)) else None
        else:
            self.labels_are_names = True
        if label not in self.indices:
            raise ValueError("a label is missing, or is neither one of class_names nor an index into them: declare its class, or drop those images")
        return self.indices[label]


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


def own_class_names(data: Any, labels: Any) -> list[str]:
    """The names that a data set gives its own label numbers, if those are used."""
    if hasattr(data, "cast_column") and isinstance(labels, str | None):
        return list(getattr(data.features[find_column(data.features, labels, "labels", LABEL_COLUMNS)], "names", []))
    if labels is not None or hasattr(data, "iloc"):
        return []
    while hasattr(data, "dataset") and not hasattr(data, "classes"):  # torch's Subset
        data = data.dataset
    return list(getattr(data, "classes", []))


def find_column(row: Mapping[str, Any], name: str | None, keyword: str, usual: Iterable[str] = ()) -> str:
    found = [column for column in (usual if name is None else [name]) if column in row]
    if len(found) != 1:
        raise ValueError(f"there is no column {name!r}" if name else f"pass {keyword}=: the data have no single column of a usual name ({', '.join(usual)})")
    return found[0]


def per_image(values: Any, keyword: str, images: int) -> list[Any] | str | None:
    if values is None or isinstance(values, str):
        return values
    if len(values) != images:
        raise ValueError(f"{keyword} and images differ in length")
    return list(values.to_numpy() if hasattr(values, "iloc") else values)


def scalar(value: Any) -> Any:
    """Unwraps numpy and torch values, and rows of one element."""
    value = value.tolist() if hasattr(value, "tolist") else value
    value = value[0] if isinstance(value, list) and len(value) == 1 else value
    return value.decode(errors="backslashreplace") if isinstance(value, bytes) else value


def group_name(value: Any) -> str:
    value = scalar(value)
    if not isinstance(value, str | numbers.Real) or value != value or value == "":
        raise ValueError("a group is missing, or is neither a string nor a number: every image needs one")
    return str(value)


def as_array(image: Any) -> "np.ndarray[Any, Any]":
    array = np.asarray(image.detach().cpu() if hasattr(image, "detach") else image)
    if array.dtype.kind not in "buif" or array.ndim not in (2, 3):
        raise ValueError("images must all be paths or PIL images, or all be arrays of numbers with a height, a width and optionally channels")
    return array
