"""`dploda classify`: a share's direct classifier, on folders and arrays."""

import json
import os
import tempfile
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np
from numpy.typing import NDArray

from dploda import label_table, pixels, staging
from dploda.program import StrPath, flags, query

if TYPE_CHECKING:
    from dploda.torch_classifier import LinearClassifier


@dataclass(frozen=True)
class Predictions:
    """A classifier's answers, in the order of the images. The dicts have an entry for each label, with the class first."""

    files: list[str] | None  # within the folder; None for other images
    labels: dict[str, NDArray[np.str_]]  # [n], the most likely value
    probabilities: dict[str, NDArray[np.float32]]  # [n, values], as if all values were equally common

    @property
    def classes(self) -> NDArray[np.str_]:
        return next(iter(self.labels.values()))


class Classifier:
    """The direct classifier of a run's folder or its share/, or a file that adapt has saved.

    encoder is the folder of the run's encoder, for a machine that cannot download it.
    """

    def __init__(self, source: StrPath, encoder: StrPath | None = None) -> None:
        about = query("classify", *flags({"run": Path(source).expanduser().absolute(), "encoder": encoder}))
        self.file = Path(about["file"])
        self.values: dict[str, list[str]] = {label["name"]: label["values"] for label in about["labels"]}
        self._encoder_folder = about["encoder"]

    def classify(self, images: StrPath | Iterable[Any]) -> Predictions:
        """images is a folder or file, an array [n, height, width, channels], or a sequence of arrays, PIL images or paths."""
        with tempfile.TemporaryDirectory(prefix="dploda-classify-") as folder:
            if named := isinstance(images, str | os.PathLike):
                found = self._command(Path(images).expanduser().absolute())
            else:
                for i, image in enumerate(self._converted(images)):
                    staging.write_file(image, Path(folder, f"{i:08d}"))
                found = self._command(folder)
        probabilities = {name: np.array([image[j] for image in found["probabilities"]], np.float32) for j, name in enumerate(self.values)}
        labels = {name: np.array(self.values[name])[p.argmax(1)] for name, p in probabilities.items()}
        return Predictions(found["images"] if named else None, labels, probabilities)

    def adapt(self, images: StrPath | Iterable[Any], labels: Any = None, *, save: StrPath) -> Classifier:
        """Adapts the classifier to labelled images of your own, saves it as a new file, and returns it. No ε covers those images.

        images is a folder with a subfolder for each class, or is as for classify. labels then has each image's class
        name or, for several labels, is a DataFrame or a dict of columns.
        """
        save = Path(save).expanduser().absolute()
        if isinstance(images, str | os.PathLike) != (labels is None):
            raise TypeError("pass either a folder with a subfolder for each class, or images and their labels")
        with tempfile.TemporaryDirectory(prefix="dploda-classify-") as folder:
            if isinstance(images, str | os.PathLike):
                folder = str(Path(images).expanduser().absolute())
            else:
                given = labels if hasattr(labels, "keys") and getattr(labels, "ndim", 2) == 2 else {next(iter(self.values)): labels}
                columns = {str(name): [label_table.cell(value) for value in np.asarray(given[name], object).tolist()] for name in given}
                converted = self._converted(images)
                if any(len(column) != len(converted) for column in columns.values()):
                    raise ValueError("there must be one label for each image")
                staging.write_files(converted, staging.unused("image", columns), columns, Path(folder), within="", prefix="")
            self._command(*flags({"adapt": folder, "save": save}))
        return Classifier(save, self._encoder_folder)

    def module(self) -> LinearClassifier:
        """The classifier as a torch.nn.Module. It needs torch, transformers and safetensors."""
        from dploda.torch_classifier import LinearClassifier

        return LinearClassifier(self.file, self._encoder_folder)

    def _command(self, *args: StrPath) -> Any:
        return query("classify", *flags({"run": self.file, "encoder": self._encoder_folder}), *args)

    def _converted(self, images: Iterable[Any]) -> list[Any]:
        """Bytes, and floats up to 1, are pixels already. Other numbers are read by the run's window."""
        given = list(images)
        if not given:
            raise ValueError("there are no images")
        if all(map(pixels.is_file, given)):
            return given
        extents = [pixels.Extent.of(image) for image in given]
        window, dtype = self._window(), extents[0].dtype
        shown = dtype.kind == "f" and window != pixels.SIGNED and all(max(-e.low, e.high) <= 1 + pixels.TOLERANCE for e in extents)
        try:
            convert = pixels.Conversion(extents, range(len(given)), None if shown or dtype in (np.uint8, np.bool_) else window)
        except ValueError:
            raise ValueError("it is unclear which values are black and white: pass uint8, or floats from 0 to 1, all of one type") from None
        return [convert(image) for image in given]

    def _window(self) -> str | None:
        with open(self.file, "rb") as file:
            header = json.loads(file.read(int.from_bytes(file.read(8), "little")))
        window: str | None = json.loads(header["__metadata__"]["dploda.settings"])["reading"].get("transform", {}).get("window")
        return window
