"""`dploda sample`, with its images as arrays."""

import json
import secrets
import sys
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from dploda import formats, keywords, label_table
from dploda.program import flags
from dploda.progress import call

Proportions = Literal["balanced", "released"]


@dataclass(frozen=True)
class Samples:
    """The arrays of samples.npz."""

    images: NDArray[np.uint8]  # [n, height, width, channels]
    labels: NDArray[np.int64]  # [n], the class that an image was made for
    class_names: list[str] | None  # None in files of the first release
    probabilities: NDArray[np.float32] | None  # [n, classes], a teacher's soft labels
    metadata: dict[str, NDArray[Any]] | None = None  # with several labels: the owner's columns, each [n]
    attributes: NDArray[np.int64] | None = None  # [n, attributes], the index of each one's value: 0 or 1 for a yes or no, or a list's item
    attribute_names: list[str] | None = None  # the labels beside the class
    kinds: list[str] | None = None  # of region, in a run with masks or boxes
    masks: NDArray[np.uint8] | None = None  # [n, height, width]: 0, or 1 plus an index into kinds
    boxes: list[NDArray[np.int64]] | None = None  # of each image, rows of xmin, ymin, xmax, ymax and an index into kinds

    @classmethod
    def read(cls, folder: Path) -> Samples:
        arrays = formats.read(folder)
        names = arrays["class_names"].tolist() if "class_names" in arrays else None
        samples = cls(arrays["arr_0"], arrays["arr_1"], names, arrays.get("probabilities"))
        if "kind_names" in arrays:
            firsts = np.searchsorted(arrays["box_images"], np.arange(1, len(samples.images)))
            boxes = np.split(np.column_stack([arrays["boxes"], arrays["box_kinds"]]), firsts)
            samples = replace(samples, kinds=arrays["kind_names"].tolist(), masks=arrays.get("masks"), boxes=boxes)
        if "metadata" not in arrays:
            return samples
        columns = zip(arrays["metadata_columns"].tolist(), arrays["metadata_types"], arrays["metadata"].T, strict=True)
        metadata = {name: typed(cells, kind) for name, kind, cells in columns}
        return replace(samples, metadata=metadata, attributes=arrays["attributes"], attribute_names=arrays["attribute_names"].tolist())

    def beyond_classes(self) -> Any:
        """What sample returns in the place of classes: several labels or, without any label, masks or boxes. Else None."""
        if self.metadata:
            return self.table()
        if len(self.class_names or ()) != 1:
            return None
        return self.boxes if self.masks is None else self.masks

    def table(self) -> Any:
        """Each image's labels as a pandas DataFrame or, where pandas is not installed, as a dict of columns."""
        columns = self.metadata or {"label": self.labels if self.class_names is None else np.array(self.class_names)[self.labels]}
        try:
            import pandas
        except ImportError:
            return columns
        return pandas.DataFrame(columns)


class Sampler:
    """Draws from a run's folder or its share/, or from several, and says so when it repeats images."""

    last_where: tuple[str, ...] = ()

    def __init__(self, run: Path | list[Path] | None, progress: bool = True) -> None:
        self.run = run
        self.progress = progress
        self.drew_without_seed = False

    def draw(self, n: int | None, fresh: bool, seed: int | None, proportions: Proportions | None,
             counts: Mapping[Any, int] | None, where: Mapping[Any, Any] | None, options: Mapping[str, Any]) -> Samples:
        options = keywords.as_flags(options, reserved=("run", "format"))
        if options.keys() & {"shard", "finish"}:
            raise TypeError("shard= and finish= need a folder that outlasts the call: use the command `dploda sample --out DIR`")
        if fresh and seed is not None:
            raise TypeError("fresh=True chooses a seed at random: leave seed= out")
        if counts is not None and len(counts) == 0:
            raise ValueError("counts= names no class")
        if where is not None and not isinstance(where, Mapping):
            raise TypeError('where= takes a dict of labels and their values, such as {"sex": "female", "Effusion": 1}')
        options["where"] = tuple(f"{name}={condition(value)}" for name, value in (where or {}).items())
        if seed is None and not fresh:
            if self.drew_without_seed and options["where"] == self.last_where:
                print("sample() repeats the images of its earlier call: pass fresh=True for new ones, which costs no privacy", file=sys.stderr)
            self.drew_without_seed, self.last_where = True, options["where"]
        pairs = [csv_field(f"{name}={count}") for name, count in ({} if counts is None else counts).items()]
        if isinstance(options.get("classes"), list):
            options["classes"] = [csv_field(str(name)) for name in options["classes"]]
        options |= {"n": n, "seed": secrets.randbits(63) if fresh else seed, "proportions": proportions, "counts": pairs}
        with tempfile.TemporaryDirectory(prefix="dploda-sample-") as out:
            call(["sample", "--out", out, "--format", "npz", *flags({"run": self.run} | options)], self.progress)
            return Samples.read(Path(out))

    def combined_statement(self, options: Mapping[str, Any]) -> dict[str, Any]:
        """The statement that `dploda sample` writes for several runs."""
        with tempfile.TemporaryDirectory(prefix="dploda-sample-") as out:
            call(["sample", "--out", out, "--format", "npz", "--n", "1", *flags({"run": self.run, **options})], False)
            return dict(json.loads(Path(out, "privacy.json").read_bytes()))


def typed(cells: NDArray[Any], kind: str) -> NDArray[Any]:
    if kind == "bool":
        return np.asarray(np.char.lower(cells) == "true")
    return cells if kind == "string" else cells.astype(kind)


def condition(value: Any) -> str:
    """A value as fit wrote it into its table. None may be a label's text."""
    return "None" if value is None else label_table.cell(float(str(value)) if isinstance(value, np.floating) else value)


def csv_field(text: str) -> str:
    return '"' + text.replace('"', '""') + '"'
