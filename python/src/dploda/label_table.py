"""Turns several labels an image into the cells of a table. The program decides what the cells mean."""

import numbers
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np

from dploda.classes import Classes, is_one_hot
from dploda.origins import Origin
from dploda.pairing import scalar

FEW_UNITS = 4
HOT_CELLS = {"0", "1", "-1", "", "False", "True"}
BARELY_MULTI_HOT = ("nearly every image has exactly one class, and a run with several labels would publish that a few do not: "
                    "correct those rows, or leave class_names out and pass labels= as a DataFrame")
NO_MASKS = "pass those as masks= or boxes=, since as labels none will come out"


class LabelTable(NamedTuple):
    columns: dict[str, list[str]]
    has_classes: bool  # class_names are the values of the first column
    options: dict[str, Any]  # of `dploda init`


def are_columns(labels: Any, row: Mapping[Any, Any]) -> bool:
    return isinstance(labels, list | tuple) and 0 < len(labels) < len(row) and all(isinstance(name, str) and name in row for name in labels)


def names_of(labels: Any) -> list[Any]:
    if not hasattr(labels, "iloc"):
        return []
    return [labels.name or "label"] if labels.ndim == 1 else [] if type(labels.columns).__name__ == "RangeIndex" else list(labels.columns)


def of(rows: list[Any], names: list[Any], classes: Classes, units: Sequence[Any], earlier: bool = False) -> LabelTable | None:
    """The table of each image's labels, whose columns may have names. None if each image has just a class.

    earlier gives the table without the checks for regions and tuples, for a stored run that began with it.
    """
    if not earlier:
        rows = [list(row) if isinstance(row, tuple) else row for row in rows]
        refuse_regions(rows if len(names) < 2 else [value for row in rows for value in row], unnamed=len(names) < 2)
    if len(names) < 2:
        if all(isinstance(row, list) and len(row) == len(rows[0]) and all(isinstance(value, int | float) for value in row) for row in rows):
            names = []
        elif classes.names:
            return None
        else:
            names, rows = names or ["label"], [[row] for row in rows]
    hot = bool(classes.names) and (not names or classes.of_columns(names) is not None)
    if classes.names:
        several = {unit for unit, row in zip(units, rows, strict=True) if not is_one_hot(row)}
        if not several:
            return None
        if hot and len(several) <= FEW_UNITS:
            raise ValueError(BARELY_MULTI_HOT)
    names = [str(name).strip() for name in names or classes.names or [f"label_{i}" for i in range(len(rows[0]))]]
    if not len(rows[0]) == len(names) == len(set(names)):
        raise ValueError("each image needs exactly one class, or one value for each label, and the labels need different names")
    values = dict(zip(names, map(list, zip(*rows, strict=True)), strict=True))
    if has_classes := bool(classes.names) and not hot:
        values[names[0]] = [classes.names[i] for i in classes.indices(values[names[0]], [Origin()] * len(rows), separate=True)]
    if not earlier:
        values = spread_vectors({name: [narrowed(value) for value in column] for name, column in values.items()})
        if any(isinstance(item, str) and "|" in item for column in values.values() for value in column if is_list(value) for item in value):
            raise ValueError("an item of a list holds |, which separates the items: replace it")
    columns = {name: [cell(value) for value in column] for name, column in values.items()}
    if hot and not all(set(column) <= HOT_CELLS for column in columns.values()):
        raise ValueError("each image needs exactly one class, or a multi-hot row: 0, 1, or NaN where a label is unknown")
    lists = [f"{name}=|" for name, column in values.items() if any(map(is_list, column))]
    # Declared, the first of several findings is no class, whether or not it has gaps.
    return LabelTable(columns, has_classes, {"label": list(columns), "separator": lists or None, "empty": ["unknown"] if hot else None})


def refuse_regions(values: list[Any], unnamed: bool) -> None:
    """Masks and boxes would be read as lists of digits."""
    for value in values:
        if isinstance(value, Mapping) or hasattr(value, "getexif") or (is_list(value) and any(is_list(item) or isinstance(item, Mapping) for item in value)):
            raise ValueError(f"the labels are images, nested lists or dicts, as segmentation masks and boxes are: {NO_MASKS}")
    if unnamed and all(is_vector(row) and len(row) == 4 and row[0] < row[2] > 1 and row[1] < row[3] > 1 for row in values):
        raise ValueError(f"the labels look like the corners of boxes: {NO_MASKS}. Four labels an image take a DataFrame with named columns")


def is_vector(value: Any) -> bool:
    return is_list(value) and not isinstance(value, set | frozenset) and all(isinstance(scalar(item), numbers.Real) for item in value)


def spread_vectors(columns: dict[str, list[Any]]) -> dict[str, list[Any]]:
    """Gives each place of a column of multi-hot vectors a column of its own: NAME_0, NAME_1 and so on."""
    spread: dict[str, list[Any]] = {}
    for name, column in columns.items():
        known = [value for value in column if is_list(value) or cell(value)]
        hot = all(is_vector(value) and {cell(scalar(item)) for item in value} <= HOT_CELLS for value in known)
        length = min(lengths) if hot and len(lengths := set(map(len, known))) == 1 else 0
        if length < 2:
            spread[name] = column
        for i in range(length) if length > 1 else ():
            if f"{name}_{i}" in columns:
                raise ValueError("a column of multi-hot vectors becomes the columns NAME_0, NAME_1 and so on, and one of these names is taken: rename it")
            spread[f"{name}_{i}"] = [scalar(value[i]) if is_list(value) else None for value in column]
    return spread


def narrowed(value: Any) -> Any:
    """Undoes the widening of a float32, by which 0.1 becomes 0.10000000149011612."""
    widened = isinstance(value, float) and abs(value) < 1e7 and len(str(value)) > 15 and float(np.float32(value)) == value
    return float(str(np.float32(value))) if widened else value


def is_list(value: Any) -> bool:
    return isinstance(value, list | tuple | set | frozenset) or getattr(value, "ndim", 0) > 0


def cell(value: Any) -> str:
    if is_list(value):
        return "|".join(sorted(map(cell, value))) or "[]"
    if value is None or type(value).__name__ == "NAType" or value != value:
        return ""
    return str(int(value) if isinstance(value, float) and value.is_integer() else value)


def named(values: list[Any], data: Any, column: str) -> list[Any]:
    """Replaces the numbers of a Hugging Face ClassLabel, or of a list of them, by their names."""
    feature = data.features[column] if hasattr(data, "cast_column") else None
    if not (names := dict(enumerate(getattr(getattr(feature, "feature", feature), "names", [])))):
        return values
    return [[names.get(item) for item in value] if is_list(value) else names.get(value) for value in values]
