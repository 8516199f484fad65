"""Writes examples into a folder that the program reads."""

import csv
import hashlib
import io
import os
import shutil
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import numpy as np

from dploda import pixels
from dploda.examples import Examples
from dploda.label_table import LabelTable
from dploda.regions import BOX_COLUMNS


def stage(examples: Examples, folder: Path, window: str | None, test: Examples | None = None) -> tuple[dict[str, Any], list[str]]:
    """Fills an empty folder. Returns the options with which `dploda init` reads it, and remarks for the owner."""
    splits = {"": examples} | ({"test_": test} if test else {})  # by the prefix of their files
    images: dict[str, Iterable[Any]] = {prefix: split.images() for prefix, split in splits.items()}
    options, remarks = {}, examples.remarks
    if test and (bool(test.extents), bool(test.groups), bool(test.table)) != (bool(examples.extents), bool(examples.groups), bool(examples.table)):
        raise TypeError("test= must have images, labels and groups in the same form as those for training")
    if examples.extents:
        convert = pixels.Conversion([extent for split in splits.values() for extent in split.extents],
                                    [(prefix, unit) for prefix, split in splits.items() for unit in split.units()], window)
        images, remarks = {prefix: map(convert, own) for prefix, own in images.items()}, remarks + convert.remarks
        options = {"window": convert.window} if convert.window else {}
        if convert.stackable and not examples.table and examples.regions.given is None:
            for prefix, split in splits.items():
                write_arrays(images[prefix], split, folder, prefix)
            return options | {"unit_array": "groups" if examples.groups else None}, remarks
    table = table_of(examples)
    image, unit = unused("image", table.columns), unused("unit", table.columns)
    within = "" if examples.regions.given is None else "images/"
    names = {prefix: write_files(images[prefix], image, table_of(split).columns | ({unit: split.groups} if split.groups else {}), folder, within, prefix)
             for prefix, split in splits.items()}
    if examples.regions.masks is not None:
        write_masks(examples, folder / "masks")
    elif examples.regions.boxes is not None:
        write_boxes(examples, names[""], folder / "boxes.csv")
    if test:
        options["test_table"] = "test_labels.csv"
    return options | table.options | {"table": "labels.csv", "image": image, "follow_links": True, "unit_column": unit if examples.groups else None}, remarks


def table_of(examples: Examples) -> LabelTable:
    return examples.table or LabelTable({"label": [examples.class_names[label] for label in examples.classes]}, True, {"label": "label"})


def unused(name: str, columns: Iterable[str]) -> str:
    return unused(name + "_", columns) if name in map(str.lower, columns) else name


def write_arrays(images: Iterable[Any], examples: Examples, folder: Path, prefix: str) -> None:
    with open(folder / f"{prefix}images.npy", "wb") as file:  # one image at a time, as all may not fit into memory
        np.lib.format.write_array_header_1_0(file, {"descr": "|u1", "fortran_order": False, "shape": (len(examples), *examples.extents[0].shape)})
        for image in images:
            file.write(image.tobytes())
    np.save(folder / f"{prefix}labels.npy", np.array(examples.classes, dtype=np.int64))
    if examples.groups:
        np.save(folder / f"{prefix}groups.npy", np.array(examples.groups))


def write_files(images: Iterable[Any], image_column: str, columns: Mapping[str, list[str]], folder: Path, within: str, prefix: str) -> list[str]:
    """Names each file by its position, so that the program's messages point to the caller's rows. Returns these names."""
    (folder / within).mkdir(exist_ok=True)
    names = [within + write_file(image, folder / within / f"{prefix}{i:08d}").name for i, image in enumerate(images)]
    with open(folder / f"{prefix}labels.csv", "w", encoding="utf-8", newline="") as file:
        csv.writer(file, quoting=csv.QUOTE_ALL).writerows([[image_column, *columns], *zip(names, *columns.values(), strict=True)])
    return names


def write_masks(examples: Examples, folder: Path) -> None:
    """An image whose mask is None or NaN gets no file, and the program decides what that means."""
    folder.mkdir()
    for i, mask in enumerate(examples.annotations()):
        if not (mask is None or (isinstance(mask, float) and mask != mask)):
            write_file(examples.regions.mask(mask), folder / f"{i:08d}")


def write_boxes(examples: Examples, names: list[str], path: Path) -> None:
    rows = [[name, *row] for name, boxes in zip(names, examples.annotations(), strict=True) for row in examples.regions.rows(boxes) or [[""] * 5]]
    with open(path, "w", encoding="utf-8", newline="") as file:
        csv.writer(file, quoting=csv.QUOTE_ALL).writerows([BOX_COLUMNS[:max(map(len, rows))], *rows])


def write_file(image: Any, stem: Path) -> Path:
    if isinstance(image, np.ndarray):
        (path := stem.with_suffix(".tiff")).write_bytes(pixels.tiff(image))
        return path
    if isinstance(image, str | os.PathLike):
        return link(Path(image), stem)
    if not isinstance(image, Mapping):
        if image.mode in ("1", "L", "LA", "P", "RGB", "RGBA", "I;16"):
            image.save(path := stem.with_suffix(".png"), compress_level=1, exif=image.getexif())
        else:
            (image if image.mode[0] == "I" else image.convert("RGB")).save(path := stem.with_suffix(".tiff"))
        return path
    # An undecoded image of Hugging Face datasets. Its path may lead into an archive.
    from datasets.utils.file_utils import xopen
    from PIL import Image

    if image["bytes"] is None and "://" not in image["path"]:
        return link(Path(image["path"]), stem)
    with xopen(image["path"], "rb") if image["bytes"] is None else io.BytesIO(image["bytes"]) as file:
        content = file.read()
    path = stem.with_suffix("." + str(Image.open(io.BytesIO(content)).format).lower().replace("mpo", "jpeg"))
    path.write_bytes(content)
    return path


def ending(file: Path) -> str:
    return "".join(file.suffixes[-2:]) if file.suffix == ".gz" else file.suffix


def link(source: Path, stem: Path) -> Path:
    source = source.expanduser().absolute()
    if not (os.path.isfile(source) and os.access(source, os.R_OK)):
        raise FileNotFoundError("a path names no readable file; relative paths start at the working directory")
    suffix = ending(source)
    suffixes = [suffix]
    if suffix.lower().removesuffix(".gz") in (".img", ".hdr"):  # one volume in several files, of which the program opens the first
        parts = (".IMG", ".HDR", ".MAT") if suffix[1].isupper() else (".img", ".hdr", ".mat")
        suffixes = [part + gz for part in parts for gz in ("", ".gz") if os.path.isfile(str(source).removesuffix(suffix) + part + gz)] or suffixes
    for each in suffixes:
        original = str(source).removesuffix(suffix) + each
        try:
            stem.with_name(stem.name + each).symlink_to(original)
        except OSError:  # Windows lets few users make links
            shutil.copyfile(original, stem.with_name(stem.name + each))
    return stem.with_name(stem.name + suffixes[0])


def digest(root: Path, contents: bool) -> str:
    """Identifies a data set by its files' names and sizes and, if asked, by their contents."""
    found = hashlib.sha256()
    for path in sorted(root.rglob("*")) or [root]:
        name = path.relative_to(root)
        if not os.path.isfile(path) or any(part.startswith(".") or part == "Thumbs.db" for part in name.parts):
            continue
        found.update(ascii((name.as_posix(), path.stat().st_size)).encode())
        if contents:
            with open(path, "rb") as file:
                while block := file.read(1 << 20):
                    found.update(block)
    return found.hexdigest()
