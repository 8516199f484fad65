"""Matches labels with class_names. Where a data set names its own label numbers, those names decide."""

import itertools
import re
import unicodedata
from collections.abc import Mapping, Sequence
from typing import Any

from dploda.origins import TWO_ORDERS, Origin

UNDECLARED = ("a label is missing, or is neither one of class_names nor an index into them: declare its class, or drop those images. "
              "Measurements, such as ages, take class_names=None and the edges of a few ranges, as bins=[...]")
UNDECLARED_NAME = ("the data set has a name for a label that is not in class_names, and classes are matched by name: "
                   "use its names, or pass labels= with a name from class_names for each image")
NUMERALS = "the labels may be indices into class_names or the names themselves, which are in another order: pass the labels as strings"


class Classes:
    """The declared classes."""

    def __init__(self, names: Sequence[Any]) -> None:
        self.names = list(names)
        self.numbers_are_indices = all(isinstance(name, str) for name in names)
        self.exact = {name: i for i, name in enumerate(names)} | {normal(name): i for i, name in enumerate(names)}
        folded = [normal(name).casefold() for name in names]
        self.folded = {name: i for i, name in enumerate(folded)} if len(set(folded)) == len(folded) else {}

    def are_names(self, labels: list[Any]) -> bool:
        return any(isinstance(label, str) or not (self.numbers_are_indices or isinstance(label, list)) for label in labels)

    def from_one_hot_frame(self, labels: Any) -> Any:
        """Turns a DataFrame with a named column for each class into a Series of their names. Other labels stay."""
        if not hasattr(labels, "iloc") or labels.ndim != 2 or labels.shape[1] == 1 or type(labels.columns).__name__ == "RangeIndex":
            return labels
        if (names := self.of_columns(labels.columns)) is None:
            raise ValueError("the columns of one-hot labels are matched by name, and one is not in class_names: rename it")
        return labels.apply(lambda row: normal(self.names[names[hot(row.tolist(), len(names))]]), axis=1)

    def of_columns(self, columns: Sequence[Any]) -> list[int] | None:
        """The class of each column, if all are called after one."""
        # get_dummies calls them PREFIX_NAME.
        shared = "".join(letters[0] for letters in itertools.takewhile(lambda letters: len(set(letters)) == 1, zip(*map(str, columns), strict=False)))
        for start in [0] + [found.end() for found in re.finditer(r"[\W_]", shared)]:
            names = [self.one(column, Origin()) if not isinstance(column, str) else self.by_name(column[start:]) for column in columns]
            if None not in names:
                return [name for name in names if name is not None]
        return None

    def named_by(self, labels: Any, given: list[Any]) -> list[Origin] | None:
        """The origins of labels that bring their own names, as a column of a Hugging Face data set does."""
        names = dict(enumerate(getattr(getattr(labels, "features", None), "names", [])))
        return [Origin(names, label) for label in given] if names else None

    def indices(self, labels: list[Any], origins: list[Origin], separate: bool) -> list[int]:
        """Returns each image's index into class_names. Separate labels did not come in the items."""
        found = [self.one(label, origin) for label, origin in zip(labels, origins, strict=True)]
        numbered = {i: origin for i, origin in enumerate(origins) if origin.names and not isinstance(labels[i], str)}
        tables = {id(origin.names): origin.names for origin in numbered.values()}
        alike = len({tuple(names.items()) for names in tables.values()}) == 1
        declared = {key: self.match(names, alike) for key, names in tables.items()}
        named = {i: declared[id(origin.names)].get(number(origin.number)) for i, origin in numbered.items()}
        unchanged = all(origin.number is not None and number(labels[i]) == number(origin.number) for i, origin in numbered.items())
        if unchanged and (not separate or any(declared.values())):
            if any(named[i] is None and number(origin.number) in origin.names for i, origin in numbered.items()):
                raise ValueError(UNDECLARED_NAME)
            found = [named.get(i, index) for i, index in enumerate(found)]
        elif any(self.one(own, Origin()) != index for table in declared.values() for own, index in table.items()):
            if any(named[i] != found[i] for i in numbered):
                raise ValueError(TWO_ORDERS)
        elif not separate and not any(declared.values()) and any(origin.number is None for origin in numbered.values()):
            raise ValueError(UNDECLARED_NAME)
        if None in found:
            raise ValueError(UNDECLARED)
        plain = [(self.exact.get(str(int(label))), found[i]) for i, label in enumerate(labels) if isinstance(label, int | float) and i not in numbered]
        if all(as_name is not None for as_name, _ in plain) and any(as_name != index for as_name, index in plain):
            raise ValueError(NUMERALS)
        return [index for index in found if index is not None]

    def one(self, label: Any, origin: Origin) -> int | None:
        """A label's class, if its number counts as class_names do."""
        if isinstance(label, list):
            return hot(label, len(self.names)) if len(label) != len(origin.names) or len(label) == len(self.names) else None
        if isinstance(label, str):
            return self.exact.get(normal(label))
        if not isinstance(label, int | float):
            return None
        if self.numbers_are_indices:
            return int(label) if label in range(len(self.names)) else None
        return self.exact.get(label)

    def by_name(self, name: str) -> int | None:
        for spelling in normal(name), *normal(name).split(" - "):  # MNIST has "7 - seven"
            if (index := self.exact.get(spelling, self.folded.get(spelling.casefold()))) is not None:
                return index
        return None

    def match(self, names: Mapping[Any, str], alike: bool) -> dict[Any, int]:
        """The declared classes among a data set's, by its label numbers. alike: all joined sets have these names."""
        found = {own: index for own, name in names.items() if (index := self.by_name(name)) is not None}
        if alike and not (found or self.numbers_are_indices or any(re.search(r"\d", name) for name in names.values())):  # the classes are to be called by their labels
            return {own: self.exact[own] for own in names if own in self.exact}
        if not found and set(names.values()) == set(map(str, range(len(self.names)))):  # folders that are called by their index
            return {own: int(name) for own, name in names.items()}
        return found


def normal(name: Any) -> str:
    return unicodedata.normalize("NFC", str(name))


def number(label: Any) -> Any:
    return hot(label, len(label)) if isinstance(label, list) else label


def is_one_hot(row: list[Any]) -> bool:
    return all(isinstance(value, int | float) for value in row) and row.count(0) == len(row) - 1 and 1 in row


def hot(row: list[Any], classes: int) -> int:
    if row.count(0) != classes - 1 or row.count(1) != 1 or len(row) != classes:
        raise ValueError("each image needs exactly one class: a name, an index into class_names, or a one-hot row. For lists of labels, leave class_names out")
    return row.index(1)
