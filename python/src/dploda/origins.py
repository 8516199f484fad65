"""Finds the class names that a data set gives its own label numbers."""

import bisect
import os
from collections.abc import Mapping
from typing import Any, NamedTuple

from dploda.pairing import scalar

TWO_ORDERS = ("the data set numbers its classes in another order than class_names, and a target_transform, a wrapper or labels= may have changed "
              "the numbers: give the labels as names, or class_names in the data set's order")


class Origin(NamedTuple):
    """What the data set that holds an image says of it."""

    names: Mapping[Any, str] = {}  # of its label numbers
    number: Any = None  # the image's label before any transform; None: unknown
    path: str | None = None


class Origins:
    """Finds each item's Origin through torch's Subset and ConcatDataset, and through other wrappers."""

    def __init__(self, column: str | None, numbers_are_used: bool) -> None:
        self.column = column
        self.numbers_are_used = numbers_are_used
        self.known: dict[int, tuple[Mapping[Any, str], Any]] = {}

    def of(self, data: Any, labels: list[Any] | None) -> list[Origin]:
        """labels are those in the items themselves."""
        if hasattr(data, "iloc") or hasattr(data, "dtype"):
            return [Origin()] * len(data)
        return [self.find(data, i, labels[i] if labels else None) for i in range(len(data))]

    def find(self, data: Any, i: int | None, label: Any, around: tuple[int, ...] = ()) -> Origin:
        """i and label are None once a wrapper may have changed them. around are the ids of those wrappers."""
        around += (id(data),)
        names, targets = self.describe(data)
        if names:
            if label is None or transforms_labels(data):
                label = None if i is None or targets is None else scalar(targets[i])
            samples = getattr(data, "samples", None)
            path = samples[i][0] if i is not None and isinstance(samples, list) and i < len(samples) and isinstance(samples[i], tuple) else None
            return Origin(names, label, os.fsdecode(path) if isinstance(path, str | os.PathLike) else None)
        if hasattr(data, "cumulative_sizes"):
            if i is None:
                parts = [self.find(part, None, None, around) for part in data.datasets]
                if any(part.names != parts[0].names for part in parts) and self.numbers_are_used:
                    raise ValueError(TWO_ORDERS)
                return parts[0]
            part = bisect.bisect_right(data.cumulative_sizes, i)
            return self.find(data.datasets[part], i - (data.cumulative_sizes[part - 1] if part else 0), label, around)
        if hasattr(data, "indices") and hasattr(data, "dataset"):
            return self.find(data.dataset, None if i is None else int(data.indices[i]) % len(data.dataset), label, around)
        for inner in getattr(data, "__dict__", {}).values():
            if id(inner) not in around and hasattr(inner, "__getitem__") and hasattr(inner, "__len__") and not hasattr(inner, "iloc") and not hasattr(inner, "dtype"):
                if (origin := self.find(inner, i if len(inner) == len(data) else None, None, around)).names:
                    return origin
        return Origin()

    def describe(self, data: Any) -> tuple[Mapping[Any, str], Any]:
        """A data set's names by label number, and its stored labels."""
        if id(data) not in self.known:
            names = own_names(data, self.column)
            stored = list(data.with_format(None)[self.column]) if names and hasattr(data, "cast_column") else as_list(getattr(data, "targets", None))
            self.known[id(data)] = names, stored if isinstance(stored, list) and len(stored) == len(data) else None
        return self.known[id(data)]


def own_names(data: Any, column: str | None) -> dict[Any, str]:
    if hasattr(data, "cast_column"):
        return dict(enumerate(getattr(data.features.get(column), "names", [])))
    if isinstance(numbers := getattr(data, "class_to_idx", None), Mapping):
        return {number: str(name) for name, number in numbers.items()}
    for attribute in "classes", "class_names", "categories":
        if isinstance(names := as_list(getattr(data, attribute, None)), list | tuple) and len(set(map(str, names))) == len(names):  # else one for each image
            return dict(enumerate(map(str, names)))
    return {}


def as_list(values: Any) -> Any:
    return values.tolist() if hasattr(values, "tolist") else values


def transforms_labels(data: Any) -> bool:
    return bool(data.format["type"] == "custom" if hasattr(data, "cast_column") else getattr(data, "target_transform", None))
