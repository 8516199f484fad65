"""Measures the paper's table: MNIST and CIFAR-10, with all images and with a tenth, at ε = 10 and 1.

    python tools/paper.py DATA --out suite [CELL...]

DATA has the folders mnist and cifar10, each with train/CLASS/* and test/CLASS/*, and mnist-tenth and cifar10-tenth with the first
tenth of the training images and all test images. Each cell leaves a record of plain accuracies in docs/results/paper.
The same command resumes. It needs what judge.py needs.
"""

import dataclasses
import itertools
import json
import math
import pathlib
import sys
from collections.abc import Iterator
from typing import Any

import classifiers
import judge
import suite
import torch
import yaml

SHAPES = {"mnist": [1, 28, 28], "cifar10": [3, 32, 32]}
FEW = 2500  # images, of a small cell and of fine-tuning


@dataclasses.dataclass
class Cell:
    collection: str
    method: str  # "default", "encoder", a direct.kind, or "real" for real images without privacy
    epsilon: float = 0
    sizes: tuple[int, ...] = ()  # the numbers of images that the classifier learns from in turn
    runs: int = 1  # the record has their mean


def cells() -> Iterator[tuple[str, Cell]]:
    curve = (625, FEW, 10_000)
    for name in SHAPES:
        yield f"{name}-real", Cell(name, "real", sizes=curve)
    for epsilon in (10, 1):
        yield f"cifar10-epsilon{epsilon}-encoder", Cell("cifar10", "encoder", epsilon, curve if epsilon == 10 else curve[:2])
    for collection, epsilon in itertools.product(("mnist", "mnist-tenth", "cifar10", "cifar10-tenth"), (10, 1)):
        stem = f"{collection}-epsilon{epsilon}"
        sizes = {"mnist-epsilon10": curve, "mnist-epsilon1": curve[2:], "cifar10-epsilon10": curve}.get(stem, (FEW,))
        yield f"{stem}-default", Cell(collection, "default", epsilon, sizes, runs=3 if stem == "cifar10-tenth-epsilon1" else 1)
        yield f"{stem}-guide", Cell(collection, "guide", epsilon)
        if collection.startswith("cifar10"):  # MNIST's are cells of examples/compare-mnist.yaml
            yield f"{stem}-cnn", Cell(collection, "cnn", epsilon)


CELLS = dict(cells())


def accuracies(cell: Cell, x: torch.Tensor, y: torch.Tensor, data: pathlib.Path, names: list[str]) -> dict[str, Any]:
    test, answers, _ = judge.real(data / "test", names, sys.maxsize, x.shape[2])
    photographs = cell.collection.startswith("cifar10")

    def accuracy(classifier: classifiers.Classifier) -> float:
        return round(float((classifier(test) == answers).float().mean()), 4)

    figures = {"from_scratch": {n: accuracy(classifiers.from_scratch(x[:n], y[:n], flip=photographs)) for n in cell.sizes}}
    if cell.collection == "cifar10":
        figures["fine_tuned"] = {FEW: accuracy(classifiers.fine_tuned(x[:FEW], y[:FEW], flip=True))}
    return figures


def direct(program: str, cell: Cell, data: pathlib.Path, names: list[str], folder: pathlib.Path) -> dict[str, Any]:
    """The guide has the settings of `init --method direct --encoder none`, and the CNN those of examples/compare-mnist.yaml."""
    units = len(list(data.glob("train/*/*")))
    rate = 0.01 * math.sqrt(min(units * cell.epsilon / 60_000, 1))
    cnn = {"batch": 1024, "steps": 700, "learning_rate": rate, "final_learning_rate": rate / 10, "ema": 0.9857, "loss_bound": 3}
    config = {
        "name": "direct", "privacy": {"epsilon": cell.epsilon, "delta": 1e-5},
        "data": {"kind": "folder", "folder": str(data), "public": True, "class_names": names, "split": {"train": "train", "test": ["test"]}, "nominal_size": units},
        "direct": {"kind": cell.method, "image": SHAPES[cell.collection.removesuffix("-tenth")]},
        "finetune": cnn if cell.method == "cnn" else {"batch": 2048, "steps": 200},
    }
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "run.yaml").write_text(yaml.safe_dump(config))
    suite.call(program, folder, "run", "run.yaml", "--out", "run", "--page", "off")
    report = json.loads((folder / "run/share/report.json").read_text())
    return {"finetune": config["finetune"], **{key: report[key] for key in ("epsilon_spent", "classifier_accuracy")}}


def generated(program: str, cell: Cell, data: pathlib.Path, side: int, folder: pathlib.Path) -> dict[str, Any]:
    row = suite.Row(cell.collection, "", max(cell.sizes), cell.epsilon, ("--encoder", "none") * (cell.method != "encoder"))
    settings = suite.run(program, row, data, folder)
    (x, y, _), names = judge.synthetic(folder / "run/share", side, row.images)
    report = json.loads((folder / "run/share/report.json").read_text())
    return {**settings, "method": suite.method(folder), "epsilon_spent": report["epsilon_spent"], **accuracies(cell, x, y, data, names)}


def mean(runs: list[dict[str, Any]]) -> dict[str, Any]:
    if len(runs) == 1:
        return runs[0]
    each = [run["from_scratch"] for run in runs]
    return runs[0] | {"from_scratch": {n: round(sum(run[n] for run in each) / len(each), 4) for n in each[0]}, "runs": each}


def measure(program: str, name: str, collections: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    cell = CELLS[name]
    data, side = collections / cell.collection, SHAPES[cell.collection.removesuffix("-tenth")][1]
    names = sorted(f.name for f in (data / "train").iterdir())
    if cell.method == "real":
        return accuracies(cell, *judge.real(data / "train", names, max(cell.sizes), side)[:2], data, names)
    if not cell.sizes:
        return direct(program, cell, data, names, folder)
    return mean([generated(program, cell, data, side, folder / f"repeat-{i}" if i else folder) for i in range(cell.runs)])


if __name__ == "__main__":
    suite.main(__doc__, list(CELLS), measure, suite.ROOT / "docs/results/paper")
