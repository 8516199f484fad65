"""Writes examples into a folder that the program reads. The program checks and converts the pixels."""

import csv
import hashlib
import io
import itertools
import os
import shutil
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import numpy as np

from dploda.examples import Examples, as_array

Rows = Iterable[tuple[Any, int, str | None]]


def stage(examples: Examples, class_names: list[str], folder: Path) -> dict[str, Any]:
    """Fills an empty folder, and returns the options with which `dploda init` reads it."""
    rest = iter(examples)
    first = next(rest)
    rows, grouped = itertools.chain([first], rest), first[2] is not None
    if is_file(first[0]):
        write_files(rows, class_names, grouped, folder)
        return {"table": "labels.csv", "image": "image", "label": "label", "follow_links": True, "unit_column": "unit" if grouped else None}
    write_arrays(rows, len(examples), as_array(first[0]), folder)
    return {"unit_array": "groups" if grouped else None}


def is_file(image: Any) -> bool:
    return isinstance(image, str | os.PathLike | Mapping) or hasattr(image, "getexif")


def write_arrays(rows: Rows, count: int, like: "np.ndarray[Any, Any]", folder: Path) -> None:
    labels, groups = [], []
    with open(folder / "images.npy", "wb") as file:  # one image at a time, as all may not fit into memory
        np.lib.format.write_array_header_1_0(file, {"descr": like.dtype.str, "fortran_order": False, "shape": (count, *like.shape)})
        for image, label, group in rows:
            array = as_array(image)
            if (array.shape, array.dtype) != (like.shape, like.dtype):
                raise ValueError("the arrays differ in shape or type: make them alike, or pass PIL images or paths, which may differ")
            file.write(array.tobytes())
            labels.append(label)
            groups.append(group)
    np.save(folder / "labels.npy", np.array(labels, dtype=np.int64))
    if groups[0] is not None:
        np.save(folder / "groups.npy", np.array(groups))


def write_files(rows: Rows, class_names: list[str], grouped: bool, folder: Path) -> None:
    """Names each file by its position, so that the program's messages point to the caller's rows."""
    columns = 3 if grouped else 2
    with open(folder / "labels.csv", "w", encoding="utf-8", newline="") as file:
        table = csv.writer(file, quoting=csv.QUOTE_ALL)
        table.writerow(["image", "label", "unit"][:columns])
        for i, (image, label, group) in enumerate(rows):
            table.writerow([write_file(image, folder / f"{i:08d}").name, class_names[label], group][:columns])


def write_file(image: Any, stem: Path) -> Path:
    if not is_file(image):
        raise ValueError("an image is missing, or is an array among paths or PIL images")
    if isinstance(image, str | os.PathLike):
        return link(Path(image), stem)
    if not isinstance(image, Mapping):
        if image.mode in ("1", "L", "LA", "P", "RGB", "RGBA", "I;16"):
            image.save(path := stem.with_suffix(".png"), compress_level=1, exif=image.getexif())
        else:
            (image if image.mode[0] in "IF" else image.convert("RGB")).save(path := stem.with_suffix(".tiff"))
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


def link(source: Path, stem: Path) -> Path:
    source = source.expanduser().absolute()
    if not (os.path.isfile(source) and os.access(source, os.R_OK)):
        raise FileNotFoundError("a path names no readable file; relative paths start at the working directory")
    path = stem.with_suffix("".join(source.suffixes[-2:]) if source.suffix == ".gz" else source.suffix)
    try:
        path.symlink_to(source)
    except OSError:  # Windows lets few users make links
        shutil.copyfile(source, path)
    return path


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
