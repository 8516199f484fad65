"""Runs init's settings on public collections as if they were private, and writes the manual's results.

    python tools/suite.py DATA --out suite [ROW...]

DATA has a folder for each collection, with train/CLASS/* and test/CLASS/*; docs/results/README.md names them. Each row
leaves a record, and perhaps a picture, in docs/results/suite. `go run -C tools ./results` then makes the tables of these.
The same command resumes. judge.py explains the figures, and says what it needs.
"""

import argparse
import csv
import dataclasses
import hashlib
import json
import os
import pathlib
import resource
import shutil
import subprocess
import sys
from collections.abc import Callable
from typing import Any

import judge
import numpy as np
import worth
import yaml
from safetensors import safe_open
from safetensors.torch import load_file, save_file

ROOT = pathlib.Path(__file__).resolve().parent.parent
RECORDS = ROOT / "docs/results/suite"
PARTS = ("adapters", "network", "guide", "mixture")
THUMBNAILS = ("--size", "32", "--encoder", "none")
ANY_SIZE = ("--skip-checks", "noise,people,copies")  # the measurements take public sets as they are, and small parts of them


@dataclasses.dataclass
class Row:
    collection: str
    title: str
    images: int = 2000
    epsilon: float = 10
    flags: tuple[str, ...] = THUMBNAILS
    patients: bool = False  # a file's name begins with its patient and _
    without: tuple[str, ...] = ()  # the parts that are left out in turn
    picture: str = ""  # "synthetic", or "both" where real images may be shown too


WBCATT = (
    "label", "cell_size", "cell_shape", "nucleus_shape", "nuclear_cytoplasmic_ratio", "chromatin_density",
    "cytoplasm_vacuole", "cytoplasm_texture", "cytoplasm_colour", "granule_type", "granule_colour", "granularity",
)
ROWS = {
    "mnist": Row("mnist", "MNIST", flags=()),
    "mnist-epsilon1": Row("mnist", "MNIST at ε = 1", epsilon=1, flags=()),
    "cifar10": Row("cifar10", "CIFAR-10"),
    "cifar10-epsilon1": Row("cifar10", "CIFAR-10 at ε = 1", epsilon=1),
    "blood": Row("blood", "blood cells", 640, without=PARTS, picture="both"),
    "blood-epsilon1": Row("blood", "blood cells at ε = 1", 640, 1),
    "malaria-patients": Row("malaria", "malaria cells, by patient", patients=True),
    "histology": Row("histology", "histology"),
    "histology-epsilon1": Row("histology", "histology at ε = 1", epsilon=1),
    "brain": Row("brain", "brain MRI", 256, 8, (), picture="synthetic"),
    "cxr": Row("cxr", "chest X-rays", 256, 8, (), picture="synthetic"),
    "histology128": Row("histology", "histology", 256, 8, ()),
    "leaves": Row("leaves", "leaves", 240, 8, ()),
    "cells": Row("cells", "white blood cells", 240, 8, ()),
    "wbcatt": Row("wbcatt", "white blood cells with 12 labels", 1024, flags=(*THUMBNAILS, *(f"--label={c}" for c in WBCATT))),
}


def call(program: str, folder: pathlib.Path, *words: object, **env: str) -> float:
    """Returns the processor seconds that the command took."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([program, *map(str, words)], cwd=folder, env=os.environ | env | {"XDG_STATE_HOME": str(folder)}, stdout=sys.stderr, check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def configure(program: str, row: Row, data: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    """Writes the config and registers its domain, once."""
    files = list(data.glob("train/*/*"))
    units = len({f.name.split("_")[0] for f in files}) if row.patients else len(files)
    budget = ["--epsilon", f"{row.epsilon:g}", "--delta", "1e-5"]
    flags = ["--nominal-size", str(round(units, -1 if row.patients else -2)), *budget, *row.flags]
    flags += ["--unit-pattern", "UNIT_*"] * row.patients
    if not (folder / "run.yaml").exists():
        call(program, folder, "init", data, "--name", "suite", *flags, *ANY_SIZE, "--out", "init.yaml", "--force")
        call(program, folder, "domain", "register", "suite", *budget, "--unit", "group" if row.patients else "image")
        (folder / "init.yaml").rename(folder / "run.yaml")
    return {"units": units, "init": " ".join(flags)}


def method(folder: pathlib.Path) -> dict[str, Any]:
    """What init chose, and from what. A test holds it against today's init."""
    config = yaml.safe_load((folder / "run/config.yaml").read_text())
    data, guide = config["data"], config["guide"]
    _, height, width, channels = np.load(folder / "run/share/samples.npz")["arr_0"].shape  # a config leaves out the usual shape
    return {
        "image": [channels, height, width], "nominal_size": data["nominal_size"], "classes": len(data["class_names"]),
        "epsilon": config["privacy"]["epsilon"], "mixture_format": config["mixture"]["format"], "guide_format": guide["format"],
        "encoder_steps": guide.get("encoder_steps", 0),
    }


def sample_without(program: str, part: str, folder: pathlib.Path) -> pathlib.Path:
    """Draws the run's images again from a copy of its model that lacks a part. Its ε is not passed on to the others."""
    share, model = folder / "run/share", folder / f"model-without-{part}"
    model.mkdir(exist_ok=True)
    for name in {"mixture", "guide"} - {part}:
        shutil.copy(share / f"{name}.safetensors", model)
    tensors, metadata = load_file(share / "adapter.safetensors"), safe_open(share / "adapter.safetensors", "pt").metadata()
    recipe = json.loads(metadata["dploda.sampling"])
    if part == "adapters":
        general = load_file(ROOT / "model/pretrained/builtin/general/diffusion_pytorch_model.safetensors")
        for name, tensor in tensors.items():
            tensor[:] = general["class_embedding.weight"][-1] if "class_embedding" in name else 0
    elif part == "network":
        recipe["mixture"]["noise"] = recipe["sample"]["refine_noise"] = 0
        recipe["sample"]["steer_again"] = False
    elif part == "guide":
        del recipe["files"]
    else:
        del recipe["mixture"]
        recipe["sample"]["steps"] = 3  # from pure noise
    save_file(tensors, model / "adapter.safetensors", metadata | {"dploda.sampling": json.dumps(recipe)})
    base = yaml.safe_load((folder / "run.yaml").read_text())["base"]
    call(program, folder, "sample", "--adapter", model / "adapter.safetensors", "--base", base, "--format", "npz", "--out", f"without-{part}")
    return folder / f"without-{part}"


def run(program: str, row: Row, data: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    """Runs a row in a folder, once. Returns what init was given, and the run's time."""
    folder.mkdir(parents=True, exist_ok=True)
    settings, spent = configure(program, row, data, folder), folder / "processor-seconds"
    if not spent.exists():
        spent.write_text(str(call(program, folder, "run", "run.yaml", "--out", "run", "--page", "off", DPLODA_SAMPLE_IMAGES=str(row.images))))
    return settings | {"processor_seconds": round(float(spent.read_text()))}


def private_accuracy(program: str, folder: pathlib.Path, test: pathlib.Path) -> float:
    """The balanced accuracy of the share's direct classifier."""
    said = subprocess.run([program, "classify", test, "--run", folder / "run"], stdout=subprocess.PIPE, text=True, check=True).stdout
    _, *rows = csv.reader(said.splitlines())
    truth, guess = np.array([(pathlib.Path(file).parent.name, guess) for file, guess, *_ in rows]).T
    return round(100 * float(np.mean([(guess[truth == name] == name).mean() for name in set(truth)])), 1)


def measure(program: str, name: str, collections: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    row = ROWS[name]
    data = collections / row.collection
    settings, chosen = run(program, row, data, folder), method(folder)
    side = max(chosen["image"][1:])
    drawn, classes = judge.synthetic(folder / "run/share", side)
    verdict = judge.Judge(data, classes, len(drawn[1]), side)
    judge.sheet([verdict.train, drawn], max(side, 64)).save(folder / "sheet.png")
    if row.picture:
        judge.sheet([verdict.train, drawn] if row.picture == "both" else [drawn], max(side, 64)).save(RECORDS / f"{name}.jpg", quality=88)
    without = {part: verdict.figures(*judge.synthetic(sample_without(program, part, folder), side)[0])[0] for part in row.without}
    report = json.loads((folder / "run/share/report.json").read_text())
    share = {}
    if (folder / "run/share/linear.safetensors").exists():
        share = {"private_classifier": private_accuracy(program, folder, data / "test"), "worth": worth.measure(verdict, drawn, data, classes, side)}
    return {
        "title": row.title, **settings, "method": chosen, "judged": len(drawn[1]), **verdict(*drawn), **share,
        "without": without, "epsilon_spent": report["epsilon_spent"],
        "score": (report.get("score") or {}).get("accuracy"), "device": report["device"],
    }


Measure = Callable[[str, str, pathlib.Path, pathlib.Path], dict[str, Any]]


def main(description: str, rows: list[str], measure: Measure, records: pathlib.Path) -> None:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("rows", nargs="*", default=rows, help=f"by default {' '.join(rows)}")
    parser.add_argument("--out", type=pathlib.Path, required=True, help="gets a folder for each build and row")
    parser.add_argument("--dploda", default="dploda", help="the program")
    args = parser.parse_intermixed_args()
    if unknown := set(args.rows) - set(rows):
        parser.error(f"there is no row {min(unknown)}")
    program = pathlib.Path(shutil.which(args.dploda) or sys.exit(f"{args.dploda} is not installed")).resolve()
    build = hashlib.sha256(program.read_bytes()).hexdigest()[:16]
    records.mkdir(exist_ok=True)
    for name in args.rows:
        folder, record = args.out.resolve() / build / name, records / f"{name}.json"
        if not record.exists() or json.loads(record.read_text())["build"] != build:
            figures = measure(str(program), name, args.data.resolve(), folder)
            record.write_text(json.dumps({"build": build, **figures}, indent=1, ensure_ascii=False) + "\n")
    if set(args.rows) == set(rows):
        subprocess.run(["go", "run", "-C", "tools", "./results"], cwd=ROOT, check=True)


if __name__ == "__main__":
    main(__doc__, list(ROWS), measure, RECORDS)
