"""Turns several labels an image into the cells of a table. The program decides what the cells mean."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from dploda.classes import Classes, is_one_hot
from dploda.origins import Origin

FEW_UNITS = 4
BARELY_MULTI_HOT = ("nearly every image has exactly one class, and a run with several labels would publish that a few do not: "
                    "correct those rows, or leave class_names out and pass labels= as a DataFrame")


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


def of(rows: list[Any], names: list[Any], classes: Classes, units: Sequence[Any]) -> LabelTable | None:
    """The table of each image's labels, whose columns may have names. None if each image has just a class."""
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
    columns = {name: [cell(value) for value in column] for name, column in values.items()}
    if hot and not all(set(column) <= {"0", "1", "-1", "", "False", "True"} for column in columns.values()):
        raise ValueError("each image needs exactly one class, or a multi-hot row: 0, 1, or NaN where a label is unknown")
    lists = [f"{name}=|" for name, column in values.items() if any(map(is_list, column))]
    # Declared, the first of several findings is no class, whether or not it has gaps.
    return LabelTable(columns, has_classes, {"label": names, "separator": lists or None, "empty": ["unknown"] if hot else None})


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
