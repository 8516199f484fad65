"""A run's share/ folder: synthetic images, the report and the privacy statement."""

import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Literal, get_args

import numpy as np
from numpy.typing import NDArray

from dploda.display import share_html
from dploda.program import StrPath, command
from dploda.results import Score
from dploda.sampler import Proportions, Sampler, Samples

Targets = Literal["hard", "soft", "attributes", "masks", "boxes"]
HUB_BASE = ".dploda-base"  # the name of a run's published base, of which share/ holds only the hash


class Dataset:
    """A map-style data set for torch.utils.data.DataLoader, which turns its arrays into tensors.

    An item is a float32 image [channels, height, width] from 0 to 1, and a class index or a row of
    probabilities. torch.nn.functional.cross_entropy takes both. With labels="attributes" it is a row of Samples.attributes,
    with "masks" int64 [height, width], and with "boxes" the dict of torchvision's detectors, whose labels count from 1.
    """

    def __init__(self, samples: Samples, labels: Targets = "hard") -> None:
        if labels not in get_args(Targets):
            raise ValueError(f'labels is "hard" or "soft" or, if the run has them, "attributes", "masks" or "boxes", not {labels!r}')
        if labels in ("masks", "boxes") and getattr(samples, labels) is None:
            raise ValueError(f"these samples have no {labels}, as their run had none")
        if labels == "hard" and samples.kinds and not samples.metadata and len(samples.class_names or ()) == 1:
            raise ValueError('these samples have regions and no class; take labels="masks" or "boxes"')
        if labels == "attributes" and samples.attributes is None:
            raise ValueError('these samples have one label each; take labels="hard"')
        if labels == "hard" and samples.metadata and len(samples.class_names or ()) == 1:
            raise ValueError('these samples have several labels and no class; take labels="attributes"')
        targets = getattr(samples, {"hard": "labels", "soft": "probabilities"}.get(labels, labels))
        if targets is None:
            raise ValueError('these samples have no soft labels, as their run had no teacher; take labels="hard"')
        self.images = samples.images
        self.targets: Any = targets
        self._labels = labels

    def __len__(self) -> int:
        return len(self.images)

    def __getitem__(self, index: int) -> tuple[NDArray[np.float32], Any]:
        target = self.targets[index]
        if self._labels == "masks":
            target = target.astype(np.int64)
        elif self._labels == "boxes":
            target = {"boxes": target[:, :4].astype(np.float32), "labels": target[:, 4] + 1}
        return np.ascontiguousarray(self.images[index].transpose(2, 0, 1), dtype=np.float32) / np.float32(255), target


class Share:
    """A run's share/ folder, or the folder that `dploda sample` wrote.

    With a list of share/ folders, such as those of cohorts or sites, sample and draw take images from all, in proportion to
    their released counts, and statement gives one statement for them together.

    ledger is the exported ledger for verify; by default the program looks beside the statement.
    """

    def __init__(self, folder: StrPath | Sequence[StrPath], ledger: StrPath | None = None) -> None:
        given = [folder] if isinstance(folder, str | os.PathLike) else folder
        self.folders = [Path(each).expanduser().absolute() for each in given]
        self.ledger = None if ledger is None else Path(ledger).expanduser().absolute()
        self._sampler = Sampler(self.folders)
        if not self.folders:
            raise ValueError("the list names no folder")
        for each in self.folders:
            if not each.is_dir():
                raise FileNotFoundError(f"there is no folder {each}")

    @property
    def folder(self) -> Path:
        if len(self.folders) > 1:
            raise TypeError("several shares have only sample, draw, statement and verify: for anything else open one of them")
        return self.folders[0]

    def samples(self) -> Samples:
        """The images that the folder holds."""
        return Samples.read(self.folder)

    def sample(self, n: int | None = None, *, fresh: bool = False, seed: int | None = None, proportions: Proportions | None = None,
               counts: Mapping[Any, int] | None = None, where: Mapping[Any, Any] | None = None, **options: Any) -> tuple[NDArray[np.uint8], Any]:
        """Draws images from the folder's model, and returns them with their classes' names, or a table of several labels. It needs no ledger.

        They are not the folder's own. Equal arguments give equal images: pass fresh=True for new ones at each call. See Synthesizer.sample.
        """
        samples = self.draw(n, fresh=fresh, seed=seed, proportions=proportions, counts=counts, where=where, **options)
        targets = samples.beyond_classes()
        return samples.images, np.array(samples.class_names)[samples.labels] if targets is None else targets

    def draw(self, n: int | None = None, *, fresh: bool = False, seed: int | None = None, proportions: Proportions | None = None,
             counts: Mapping[Any, int] | None = None, where: Mapping[Any, Any] | None = None, **options: Any) -> Samples:
        """Like sample, but returns all that goes with the images: labels, masks and boxes."""
        return self._sampler.draw(n, fresh, seed, proportions, counts, where, self._base() | options)

    def _base(self) -> dict[str, Any]:
        named = self.folders[0] / HUB_BASE
        return {"base": named.read_text(encoding="utf-8")} if named.exists() else {}

    def dataset(self, labels: Targets = "hard") -> Dataset:
        return Dataset(self.samples(), labels)

    def report(self) -> dict[str, Any]:
        return dict(json.loads((self.folder / "report.json").read_bytes()))

    def score(self) -> Score | None:
        """None if the run has measured nothing on real images."""
        return Score.from_report(self.report())

    def _repr_html_(self) -> str:
        return "".join(share_html(each) for each in self.folders)

    def statement(self) -> dict[str, Any]:
        """privacy.json as it stands, not verified. Of several shares it says whether their ε add up."""
        if len(self.folders) > 1:
            return self._sampler.combined_statement(self._base())
        return dict(json.loads((self.folder / "privacy.json").read_bytes()))

    def verify(self) -> dict[str, Any]:
        """Checks the files, recomputes the statement from the ledger, and returns the checks. Raises Error unless all hold.

        Without a ledger, given or beside the folder, it checks only the files, and "ledger" in the result is empty.
        Of several shares it returns each one's checks under "shares".
        """
        ledger = [] if self.ledger is None else [f"--ledger={self.ledger}"]
        checks = [dict(json.loads(command("ledger", "verify", each, "--json", *ledger))) for each in self.folders]
        return checks[0] if len(checks) == 1 else {"verified": all(each["verified"] for each in checks), "shares": checks}


def run(config: StrPath, out: StrPath, *flags: StrPath | float, show_private: bool = False) -> Share:
    """Carries out a config in the folder out, or resumes it there; flags are those of `dploda run`.

    Raises Interrupted if a signal stops the run.
    """
    command("run", Path(config).expanduser(), "--out", Path(out).expanduser(), *flags, show_private=show_private)
    return Share(Path(out, "share"), ledger=Path(out, "private", "ledger.export"))
