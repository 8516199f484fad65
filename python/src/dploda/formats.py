"""Reads each format of `dploda sample` into the arrays of samples.npz."""

import csv
import importlib
import io
import json
import re
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

Arrays = dict[str, NDArray[Any]]
LFS_POINTER = b"version https://git-lfs.github.com/spec/v1"
ADD_NPZ = "`dploda sample --format npz`, with its other flags as before, writes samples.npz at no cost in privacy"


def load(path: Path) -> Arrays:
    with path.open("rb") as file:
        if file.read(len(LFS_POINTER)) == LFS_POINTER:
            raise ValueError(f"{path} is a Git LFS pointer, and not the file itself: install Git LFS and run 'git lfs pull' in the clone")
    with np.load(path) as arrays:
        return dict(arrays)


def read(folder: Path) -> Arrays:
    if (folder / "samples.npz").exists() or not (folder / "sample.json").exists():
        return load(folder / "samples.npz")
    sampled = json.loads((folder / "sample.json").read_bytes())
    if not sampled["complete"]:
        raise FileNotFoundError(f"the sampling in {folder} was stopped: go on with the command that began it")
    if "rgb" in sampled["formats"]:
        arrays = load(folder / "samples-rgb.npz")
        return arrays | {"arr_0": arrays["arr_0"][..., :sampled["shape"][0]]}
    images, classes = images_and_classes(folder, sampled)
    if (folder / "labels.npz").exists():
        return load(folder / "labels.npz") | {"arr_0": images}
    if classes is None or sampled.get("proportional") or sampled.get("where") or "regions" in sampled:
        raise FileNotFoundError(f"the images in {folder} have {'regions' if 'regions' in sampled else 'several labels'}, and labels.npz is missing: {ADD_NPZ}")
    return {"arr_0": images, "arr_1": np.array(classes, np.int64), "class_names": np.array(sampled["classes"])}


def images_and_classes(folder: Path, sampled: dict[str, Any]) -> tuple[NDArray[np.uint8], Any]:
    """The classes are None where a table has several labels in their place."""
    if "dpimagebench" in sampled["formats"]:
        arrays = load(folder / "gen.npz")
        return np.rint(arrays["x"] * 255).astype(np.uint8).transpose(0, 2, 3, 1), arrays["y"]
    if "folder" in sampled["formats"]:
        return from_files(folder / "images", sampled)
    if "parquet" in sampled["formats"]:
        table = importlib.import_module("pyarrow.parquet").read_table(folder / "samples.parquet")
        single = json.loads(table.schema.metadata[b"huggingface"])["info"]["features"].get("label", {}).get("_type") == "ClassLabel"
        return decode([io.BytesIO(image["bytes"]) for image in table["image"].to_pylist()]), table["label"].to_pylist() if single else None
    raise FileNotFoundError(f"{folder} holds a picture of the first images only: {ADD_NPZ}")


def from_files(images: Path, sampled: dict[str, Any]) -> tuple[NDArray[np.uint8], Any]:
    """Passes over what people have put beside the images."""
    if (table := images / "metadata.csv").exists():
        with open(table, encoding="utf-8-sig", newline="") as file:
            labels: dict[str, Any] = dict.fromkeys(row["file_name"] for row in csv.DictReader(file))
    elif (lines := images / "metadata.jsonl").exists():
        labels = {row["file_name"]: row["label"] for row in map(json.loads, lines.read_bytes().splitlines())}
    elif "regions" in sampled and len(sampled["classes"]) == 1:
        labels = {path.name: sampled["classes"][0] for path in images.glob("*.png")}
    else:
        labels = {f"{name}/{path.name}": name for name in sampled["classes"] for path in (images / name).glob("*.png")}
    numbered = sorted((int(found[1]), name) for name in labels if (found := re.search(r"(?:^|/)(\d{6,})\.png$", name)))
    if [number for number, _ in numbered] != list(range(sampled["sample"]["images"])):
        raise FileNotFoundError(f"numbered images were removed from {images}, or added to it: {ADD_NPZ}")
    return decode([images / name for _, name in numbered]), None if table.exists() else [sampled["classes"].index(labels[name]) for _, name in numbered]


def decode(files: list[Any]) -> NDArray[np.uint8]:
    pillow = importlib.import_module("PIL.Image")  # like pyarrow, no dependency of the package
    return np.stack([np.atleast_3d(pillow.open(file)) for file in files])
