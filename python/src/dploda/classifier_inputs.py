"""Hands a recipient's images and labels to `dploda classify` as files, and says whose its answers are."""

import collections
import csv
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from dploda import label_table, pairing, pixels, staging


class Inputs:
    """Images in a place that the program reads. Arrays are saved with their own values, so that the program alone interprets them.

    With one_by_one each image gets a file of its own, which a table can name.
    """

    def __init__(self, images: Any, folder: Path, one_by_one: bool) -> None:
        self.place = folder
        self.are_files = False
        self.paths: list[str | None] = []  # of each image of a sequence, as the caller gave it
        self._names: list[str] = []  # of their files in the folder
        self._spellings: dict[str, str] = {}  # the caller's words for the files and folders there
        if isinstance(images, str | os.PathLike):
            self.place, self.are_files = Path(images).expanduser().absolute(), True
        elif is_batch(images) and not one_by_one:
            self.place = folder / "images.npy"
            np.save(self.place, as_numbers(images))
        else:
            self._write([images] if hasattr(images, "getexif") else list(images))

    def _write(self, images: list[Any]) -> None:
        if not images:
            raise ValueError("there are no images")
        self.paths = [os.fspath(image) if isinstance(image, str | os.PathLike) else None for image in images]
        self.are_files = None not in self.paths
        if not any(map(pixels.is_file, images)):
            images = [as_numbers(image) for image in images]
            if any(map(has_opacity, images)):
                convert = pixels.Conversion([pixels.Extent.of(image) for image in images], range(len(images)), None)
                self._write_files([convert(image) for image in images])
                return
            for i, image in enumerate(images):
                np.save(self.place / f"{i:08d}.npy", image)
                self._note(f"{i:08d}.npy", str(i))
        elif all(map(pixels.is_file, images)):
            self._write_files(images)
        else:
            raise TypeError("some images are arrays, and others files or PIL images: pass them in two calls")

    def _write_files(self, images: list[Any]) -> None:
        """A path keeps its name and that of its folder, since these may say which files form a study."""
        folders: dict[tuple[Path, int], str] = {}
        repeats: collections.Counter[Path] = collections.Counter()
        for i, (image, path) in enumerate(zip(images, self.paths, strict=True)):
            if path is None:
                self._note(staging.write_file(image, self.place / f"{i:08d}").name, str(i))
                continue
            source = Path(os.path.abspath(os.path.expanduser(path)))
            if not source.is_file():
                raise FileNotFoundError(f"{path} is no file; relative paths start at the working directory")
            repeats[source] += 1
            folder = folders.setdefault((source.parent, repeats[source]), f"{i:08d}/{source.parent.name.lstrip('.') or 'files'}")
            (self.place / folder).mkdir(parents=True, exist_ok=True)
            link = staging.link(source, self.place / folder / source.name.removesuffix(staging.ending(source)))
            self._spellings[folder] = os.path.dirname(path) or "."
            self._note(f"{folder}/{link.name}", path)

    def _note(self, name: str, spelling: str) -> None:
        self._names.append(name)
        self._spellings[name] = spelling

    def write_labels(self, columns: Mapping[str, list[str]]) -> None:
        with open(self.place / "labels.csv", "w", encoding="utf-8", newline="") as file:
            header = [staging.unused("image", columns), *columns]
            csv.writer(file, quoting=csv.QUOTE_ALL).writerows([header, *zip(self._names, *columns.values(), strict=True)])

    def order(self, files: Sequence[Sequence[str]], each: bool) -> list[int]:
        """Sorts answers, given the files of each, into the order of the images. With each, every image must have an answer."""
        if not self._names:
            return list(range(len(files)))
        positions = {name: i for i, name in enumerate(self._names)}
        answered = {name for names in files for name in names}
        if each and (lacking := [name for name in self._names if name not in answered]):
            raise ValueError(f"{self._spellings[lacking[0]]} is not an image, or was passed over, so the answers would not line up with the list: "
                             "take such files out of it, or pass their folder")
        return sorted(range(len(files)), key=lambda answer: min(positions[name] for name in files[answer]))

    def in_callers_words(self, text: str) -> str:
        """Replaces the names of files that were written here, in an answer's name or in a message."""
        if text in self._spellings or not self._spellings:
            return self._spellings.get(text, text)
        for start in set(re.findall(r"\d{8}[./]", text)):
            for name in sorted((name for name in self._spellings if name.startswith(start)), key=len, reverse=True):
                spelling = self._spellings[name]
                text = text.replace(name, spelling if "/" in name else f"image {spelling}")
        return text.replace(f" in {self.place}", "").replace(str(self.place), "the list of images")


def is_batch(images: Any) -> bool:
    """Whether it is one array or tensor of numbers, other than of RGBA images."""
    if hasattr(images, "detach") or (isinstance(images, np.ndarray) and images.dtype.kind in "buif"):
        return not (images.ndim == 4 and images.shape[-1] == 4)
    return False


def has_opacity(image: NDArray[Any]) -> bool:
    return image.ndim == 3 and image.shape[-1] == 4


def as_numbers(image: Any) -> NDArray[Any]:
    array = pixels.to_numpy(image)
    if array.dtype.kind not in "buif" or array.size == 0:
        raise ValueError("an image is missing, or is not a path, a PIL image or an array of numbers")
    return np.asarray(array, order="C")


def label_columns(labels: Any, known: Mapping[str, list[str]], images: Any, paths: Sequence[str | None]) -> dict[str, list[str]]:
    """Returns the cells of each label, paired with the images as Synthesizer.fit pairs them. known has the classifier's values."""

    def cells(column: Any) -> list[str]:
        return [label_table.cell(value) for value in pairing.per_image(column, "labels", images, paths)]

    if hasattr(labels, "columns") or (isinstance(labels, Mapping) and known.keys() & labels.keys()):
        return {str(name): cells(labels[name]) for name in labels}
    column = cells(labels)
    if getattr(labels, "name", None) in known:
        return {labels.name: column}
    first, *others = known
    if any(set(column) - {""} <= set(known[name]) for name in others):
        raise ValueError(f"the classifier has several labels, and these values need not be those of {first!r}: "
                         f"name their label, as in {{{others[0]!r}: values}}")
    return {first: column}
