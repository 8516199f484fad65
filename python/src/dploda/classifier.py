"""`dploda classify`: a share's direct classifier, on folders and arrays. The program reads and prepares all images."""

import contextlib
import os
import re
import tempfile
import warnings
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple, TypedDict, Unpack

import numpy as np
from numpy.typing import NDArray

from dploda.classifier_inputs import Inputs, label_columns
from dploda.program import Error, StrPath, flags, query

if TYPE_CHECKING:
    from dploda.torch_classifier import LinearClassifier
else:  # inspect.signature evaluates annotations, and must not need torch for that
    LinearClassifier = Any

type Images = StrPath | Iterable[Any]


class Reading(TypedDict, total=False):
    """Keywords that replace the run's settings. Each is the flag of `dploda classify` with the same name."""

    window: str
    photometric: str
    background: str
    crop_margins: str
    resize: str
    slices: int
    slice_middle: int
    slice_plane: str
    sequences: str
    skip_dicom: str | list[str]
    series: str | list[str]
    answer_for: str
    leave_out: bool


@dataclass(frozen=True)
class Predictions:
    """A classifier's answers: one for each image or, where it answers for those, for each volume, study, patient or slide.

    They are in the order of the images. The dicts have an entry for each label, with the class first. An image that the
    window blanks has the value "", and NaN as its probabilities.
    """

    names: list[str]  # whose each answer is: a path, an accession number or the like, or the index of an image in memory
    files: list[str] | None  # the first that was read for each answer; None for images in memory
    labels: dict[str, NDArray[np.str_]]  # [n], the most likely value
    probabilities: dict[str, NDArray[np.float32]]  # [n, values], as if all values were equally common

    @property
    def classes(self) -> NDArray[np.str_]:
        return next(iter(self.labels.values()))


class Prepared(NamedTuple):
    """Images as the classifier sees them, in the order of the arguments of Classifier.module()."""

    images: NDArray[np.float32]  # [n, channels, height, width], from 0 to 1
    answers: NDArray[np.int64]  # [n], the index in Predictions of the answer to which each belongs
    planes: NDArray[np.int64]  # [n]: 0 is axial, 1 coronal and 2 sagittal


class Classifier:
    """The direct classifier of a run's folder or its share/, or a file that adapt has saved.

    encoder is the folder of the run's encoder, for a machine that cannot download it.
    """

    def __init__(self, source: StrPath, encoder: StrPath | None = None) -> None:
        about = query("classify", *flags({"run": Path(source).expanduser().absolute(), "encoder": encoder}))
        self.file = Path(about["file"])
        self.values: dict[str, list[str]] = {label["name"]: label["values"] for label in about["labels"]}
        self.answers_for: str = about["answers_for"]
        self._encoder_folder = about["encoder"]

    def classify(self, images: Images, **reading: Unpack[Reading]) -> Predictions:
        """images is a folder, archive or file, an array [n, height, width, channels], or a sequence of arrays, PIL images or paths."""
        with staged(images) as inputs:
            found = self._command(inputs, reading, inputs.place)
        order = inputs.order(found["files"], each=found["answers_for"] == "image")
        answers = [found["probabilities"][i] for i in order]
        probabilities = {
            name: np.array([answer[j] if answer else [np.nan] * len(values) for answer in answers], np.float32)
            for j, (name, values) in enumerate(self.values.items())
        }
        labels = {name: np.where(np.isnan(p[:, 0]), "", np.array(self.values[name])[p.argmax(1)]) for name, p in probabilities.items()}
        names = [inputs.in_callers_words(found["images"][i]) for i in order]
        files = [inputs.in_callers_words(found["files"][i][0]) for i in order] if inputs.are_files else None
        return Predictions(names, files, labels, probabilities)

    def test(self, images: Images, labels: Any = None, *, specificity: float = 0.9, **reading: Unpack[Reading]) -> list[dict[str, Any]]:
        """The exact AUC, and sensitivity at a specificity, of each value of each label. images and labels are as for adapt."""
        with self._labelled(images, labels) as inputs:
            rows: list[dict[str, Any]] = self._command(inputs, reading, *flags({"test": inputs.place, "specificity": specificity}))["curves"]["rows"]
        return rows

    def adapt(self, images: Images, labels: Any = None, *, save: StrPath, **reading: Unpack[Reading]) -> Classifier:
        """Adapts the classifier to labelled images of your own, saves it as a new file, and returns it. No ε covers that file.

        images is a folder with a subfolder for each class or with a labels.csv, or is as for classify. labels then has each
        image's class name or, for several labels, is a named Series, a DataFrame or a dict of columns.
        """
        save = Path(save).expanduser().absolute()
        with self._labelled(images, labels) as inputs:
            self._command(inputs, reading, *flags({"adapt": inputs.place, "save": save}))
        return Classifier(save, self._encoder_folder)

    def prepare(self, images: Images, **reading: Unpack[Reading]) -> Prepared:
        """Windows, cuts and scales images as classify does. `classifier.module()(*classifier.prepare(images))` gives their logits."""
        with staged(images) as inputs, tempfile.TemporaryDirectory(prefix="dploda-classify-") as folder:
            found = self._command(inputs, reading, inputs.place, "--prepared", Path(folder, "prepared.npz"))
            with np.load(Path(folder, "prepared.npz")) as arrays:
                pixels, answers, planes = arrays["images"], arrays["answers"], arrays["planes"]
        answers = np.argsort(inputs.order(found["files"], each=found["answers_for"] == "image"))[answers]
        order = np.argsort(answers, kind="stable")
        return Prepared(pixels[order] / np.float32(255), answers[order], planes[order])

    def module(self) -> LinearClassifier:
        """The classifier as a torch.nn.Module. It needs torch, transformers and safetensors."""
        from dploda import torch_classifier

        return torch_classifier.LinearClassifier(self.file, self._encoder_folder)

    @contextlib.contextmanager
    def _labelled(self, images: Images, labels: Any) -> Iterator[Inputs]:
        if isinstance(images, str | os.PathLike) != (labels is None):
            raise TypeError("pass either a folder with a subfolder for each class or with a labels.csv, or images and their labels")
        with staged(images, one_by_one=True) as inputs:
            if labels is not None:
                inputs.write_labels(label_columns(labels, self.values, images, inputs.paths))
            yield inputs

    def _command(self, inputs: Inputs, reading: Reading, *args: StrPath) -> Any:
        if unknown := reading.keys() - Reading.__optional_keys__:
            raise TypeError(f"there is no keyword {min(unknown)}=, but only {', '.join(sorted(Reading.__optional_keys__))}")
        if not inputs.are_files and self.answers_for != "image":
            reading = {"answer_for": "volume", **reading}  # images in memory have neither tags nor folders
        try:
            found = query("classify", *flags({"run": self.file, "encoder": self._encoder_folder, **reading}), *args)
        except Error as error:
            error.args = (with_keywords(inputs.in_callers_words(str(error))),)
            raise
        for remark in found.get("remarks", []):
            warnings.warn(with_keywords(inputs.in_callers_words(remark)), stacklevel=3)
        return found


@contextlib.contextmanager
def staged(images: Images, one_by_one: bool = False) -> Iterator[Inputs]:
    with tempfile.TemporaryDirectory(prefix="dploda-classify-") as folder:
        yield Inputs(images, Path(folder), one_by_one)


def with_keywords(message: str) -> str:
    """Turns the flags that the program advises into keywords, such as --window=0..4095 into window="0..4095"."""

    def keyword(flag: re.Match[str]) -> str:
        name, value = flag["name"].replace("-", "_"), flag["value"]
        if name not in Reading.__optional_keys__:
            return flag[0]
        if value is None:
            return name + ("=True" if name == "leave_out" else "=")
        return f"{name}={value}" if value.isdigit() else f'{name}="{value}"'

    return re.sub(r"--(?P<name>[a-z-]+)(?:=(?P<value>\S*[\w%]))?", keyword, message)
