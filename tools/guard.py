"""Compares two builds or settings on seven small, unlike cases, and prints their paired differences.

    python tools/guard.py DATA --out guard ./before "./after DPLODA_GUIDE_SHARE=0.7 --size=48"

A side is a program, followed by any variables for its runs and flags for its init. With one side, its figures are printed.
DATA is that of suite.py. Both sides get the same units and seeds. The folder --out keeps the reduced images, their features and
every run, so a side that was seen before takes no time. judge.py explains the first figures, and says what it needs; this also needs transformers.

  excess   the distance, less that of as many real images of each class
  second   the excess by a second judge of another family, ViT-B/16
  steered  what real images gain in distance by the run's steering; the last side's `dploda steer` gives them to both sides' runs
"""

import argparse
import dataclasses
import functools
import hashlib
import json
import math
import multiprocessing
import os
import pathlib
import resource
import shlex
import shutil
import subprocess
import sys
from collections import defaultdict

import judge
import numpy as np
import torch
import transformers
import yaml
from PIL import Image
from torch import Tensor

FIGURES = ("cnn", "probe", "distance", "excess", "second", "steered", "seconds")
CNN_STEPS, TEST_IMAGES, SECOND_TEST_IMAGES, IMAGES_OF_A_PATIENT, COHORT = 400, 1000, 500, 24, 16
Figures = dict[str, float]


@dataclasses.dataclass(frozen=True)
class Case:
    collection: str
    units: int
    epsilon: float
    side: int = 32
    patients: bool = False  # a file's name begins with its patient and _
    encoder: bool = False

    def __str__(self) -> str:
        return f"{self.collection}-{self.side}-{self.units}"


CASES = {
    "digits": Case("mnist", 6000, 10, side=28),
    "photographs": Case("cifar10", 5000, 10),
    "texture": Case("histology", 400, 8),
    "views": Case("brain", 2300, 10),
    "patients": Case("malaria", 160, 10, patients=True),
    "epsilon1": Case("cifar10", 5000, 1),
    "anatomy": Case("brain", 2300, 10, side=128, encoder=True),
}


@dataclasses.dataclass(frozen=True)
class Side:
    program: str
    words: tuple[str, ...]
    key: str  # changes with the program's bytes

    @staticmethod
    def parse(text: str) -> "Side":
        name, *words = shlex.split(text)
        program = pathlib.Path(shutil.which(name) or sys.exit(f"{name} is no program")).resolve()
        return Side(str(program), tuple(words), hashlib.sha256(program.read_bytes() + shlex.join(words).encode()).hexdigest()[:12])


def training_files(collection: pathlib.Path, case: Case) -> list[pathlib.Path]:
    """A smaller case has the first units of a larger one."""
    files, units = sorted(collection.glob("train/*/*")), defaultdict(list)
    for i in np.random.default_rng(0).permutation(len(files)):
        units[files[i].name.split("_")[0] if case.patients else str(i)].append(files[i])
    if len(units) < case.units:
        sys.exit(f"{collection} has {len(units)} units for training, and {case.units} are needed")
    return [file for images in list(units.values())[: case.units] for file in images[:IMAGES_OF_A_PATIENT]]


encoder = functools.cache(judge.pretrained)


@functools.cache
def transformer() -> torch.nn.Module:
    return transformers.AutoModel.from_pretrained("google/vit-base-patch16-224", add_pooling_layer=False).eval()


@torch.no_grad()
def second_features(x: Tensor) -> Tensor:
    with torch.autocast("cpu", enabled=torch.backends.cpu.get_cpu_capability() == "AVX512"):
        return torch.cat([transformer()(judge.at(c, 128), interpolate_pos_encoding=True).last_hidden_state[:, 0].float() for c in x.split(32)])


def reduce(file: pathlib.Path, side: int, folder: pathlib.Path) -> None:
    target, image = folder / file.parent.name / file.with_suffix(".png").name, Image.open(file)
    target.parent.mkdir(parents=True, exist_ok=True)
    image.convert("L" if image.mode == "L" else "RGB").resize((side, side), Image.Resampling.BICUBIC).save(target)


def prepare(collections: pathlib.Path, case: Case, out: pathlib.Path) -> None:
    """Writes a case's reduced images, and its test images with their features, once."""
    folder, collection = out / "data" / str(case), collections / case.collection
    if (folder / "held.pt").exists():
        return
    files = training_files(collection, case)
    names = sorted({file.parent.name for file in files})
    for file in files + [min((collection / "test" / name).iterdir()) for name in names]:  # a run on public images wants some for a test
        reduce(file, case.side, folder / file.parent.parent.name)
    x, y, _ = judge.real(collection / "test", names, TEST_IMAGES, case.side)
    torch.save((x, y, judge.features(encoder(), x), second_features(x[:SECOND_TEST_IMAGES]), names), folder / "held.pt")


def prepare_real(collections: pathlib.Path, case: Case, images: int, out: pathlib.Path) -> None:
    """Writes real images for `dploda steer`, and the distances of as many as a run draws, in its equal classes."""
    folder = out / "real" / f"{case}-{images}"
    if folder.with_suffix(".json").exists():
        return
    _, _, held, second_held, names = torch.load(out / "data" / str(case) / "held.pt")
    chosen = []
    for k, name in enumerate(names):
        files, n = sorted((collections / case.collection / "train" / name).iterdir()), len(range(k, images, len(names)))
        files = [files[i] for i in np.random.default_rng(0).permutation(len(files))]
        chosen += files[:n]
        for file in files[: 2 * max(n, COHORT)]:
            reduce(file, case.side, folder)
    x = judge.tensor(map(Image.open, chosen), case.side)
    folder.with_suffix(".json").write_text(json.dumps([judge.frechet(judge.features(encoder(), x), held), judge.frechet(second_features(x), second_held)]))


def call(program: str, folder: pathlib.Path, *words: object, **env: str) -> None:
    env = os.environ | {"XDG_STATE_HOME": str(folder), "GOMAXPROCS": "1"} | env
    done = subprocess.run([program, *map(str, words)], cwd=folder, env=env, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{words[0]} failed in {folder}:\n{done.stderr[-2000:]}")


def synthesize(side: Side, case: Case, seed: int, images: int, data: pathlib.Path, folder: pathlib.Path) -> float:
    """Runs init's config without its own classifier and score. Returns the processor seconds of the run."""
    variables = dict(word.split("=", 1) for word in side.words if not word.startswith("-"))
    flags = [word for word in side.words if word.startswith("-")] + ["--unit-pattern=UNIT_*"] * case.patients
    if not any(flag.startswith(("--hours", "--encoder")) for flag in flags):
        flags += ["--encoder", "hf:facebook/dinov2-small" if case.encoder else "none"]
    call(side.program, folder, "init", data, "--public", "--epsilon", case.epsilon, "--delta", 1e-5, "--size", max(case.side, 32), *flags)
    config = yaml.safe_load((folder / "run.yaml").read_text())
    config.pop("score", None)
    config["evaluate"], config["sample"]["images"] = {"classifiers": []}, images
    (folder / "run.yaml").write_text(yaml.safe_dump(config))
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    call(side.program, folder, "run", "run.yaml", "--out", "run", "--test-seed", seed, "--page", "off", **variables)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - sum(before[:2])


def steered(program: str, case: Case, images: int, real: pathlib.Path, held: Tensor, folder: pathlib.Path) -> float:
    """It is no number for a run without a guide, or a program without `steer`."""
    if not (folder / "steered/steered.png").exists():
        usage = subprocess.run([program, "steer", "--help"], capture_output=True, text=True, check=False).stdout
        if "dploda steer" not in usage or not (folder / "run/share/guide.safetensors").exists():
            return math.nan
        shutil.rmtree(folder / "steered", ignore_errors=True)
        call(program, folder, "steer", "--run", "run", "--data", real, "--images", images, "--features", "none", "--out", "steered")
    before, after = (judge.frechet(judge.features(encoder(), judge.synthetic(folder / "steered" / name, case.side)[0][0]), held) for name in ("before", "after"))
    return after - before


def measure(side: Side, last: Side, case: Case, seed: int, images: int, out: pathlib.Path) -> Figures:
    data, real, folder = out / "data" / str(case), out / "real" / f"{case}-{images}", out / side.key / f"{case}-epsilon{case.epsilon:g}-{images}-seed{seed}"
    seconds, record = folder / "seconds.txt", folder / "judged.json"
    if not seconds.exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        seconds.write_text(str(synthesize(side, case, seed, images, data, folder)))
    test, answers, held, second_held, names = torch.load(data / "held.pt")
    if not record.exists():
        drawn, drawn_names = judge.synthetic(folder / "run/share", case.side)
        x, y = drawn[0], torch.tensor([names.index(name) for name in drawn_names])[drawn[1]]
        judge.sheet([drawn], max(case.side, 64)).save(folder / "sheet.png")
        features, cnn = judge.features(encoder(), x), judge.cnn(x, y, len(names), CNN_STEPS)
        distance, (floor, second_floor) = judge.frechet(features, held), json.loads(real.with_suffix(".json").read_text())
        record.write_text(json.dumps({
            "cnn": cnn(test, answers), "probe": judge.probe(features, y, held, answers), "distance": distance, "excess": distance - floor,
            "second": judge.frechet(second_features(x), second_held) - second_floor, "seconds": float(seconds.read_text()),
        }))
    figures: Figures = json.loads(record.read_text()) | {"steered": steered(last.program, case, images, real, held, folder)}
    print(f"{folder}: {figures}", file=sys.stderr)
    return figures


def row(title: str, values: np.ndarray) -> str:
    """values are [pair][side][figure]. Two sides also get the mean and the standard error of their differences."""
    cells = [" → ".join(f"{v:.1f}" for v in column) for column in values.mean(0).T]
    if values.shape[1] == 2:
        differences = values[:, 1] - values[:, 0]
        errors = [f" ± {e:.1f}" for e in differences.std(0, ddof=1) / len(values) ** 0.5] if len(values) > 1 else [""] * len(cells)
        cells = [f"{cell} ({d:+.1f}{e})" for cell, d, e in zip(cells, differences.mean(0), errors, strict=True)]
    return f"| {title} | {' | '.join(cells)} |"


def parse_case(text: str) -> Case:
    if text in CASES:
        return CASES[text]
    collection, units, epsilon, *side = text.split(",")
    return Case(collection, int(units), float(epsilon), int(side[0]) if side else Case.side)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("sides", nargs="+", type=Side.parse, help="one or two")
    parser.add_argument("--out", type=pathlib.Path, required=True)
    parser.add_argument("--cases", nargs="+", default=list(CASES), help=f"of {' '.join(CASES)}, or others as COLLECTION,UNITS,EPSILON[,SIDE]")
    parser.add_argument("--seeds", type=int, default=2, help="pairs of runs for each case")
    parser.add_argument("--images", type=int, default=320, help="that a run draws")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="runs at a time, each on one core")
    parser.add_argument("--record", type=pathlib.Path, help="gets the last side's mean figures for each case, as JSON")
    args = parser.parse_args()
    if len(args.sides) > 2:
        parser.error("it compares two sides")
    cases, out = [parse_case(text) for text in args.cases], args.out.resolve()
    torch.set_num_threads(1)
    for case in cases:
        prepare(args.data, case, out)
        prepare_real(args.data, case, args.images, out)
    runs = [(side, args.sides[-1], case, seed + 1, args.images, out) for case in cases for seed in range(args.seeds) for side in args.sides]
    with multiprocessing.get_context("fork").Pool(args.jobs) as pool:
        figures = pool.starmap(measure, runs, chunksize=1)
    values = np.array([[f[name] for name in FIGURES] for f in figures]).reshape(len(cases), args.seeds, len(args.sides), -1)
    print(f"| case | {' | '.join(FIGURES)} |\n|{'---|' * (len(FIGURES) + 1)}")
    for title, own in zip(args.cases, values, strict=True):
        print(row(title, own))
    print(row("all", np.concatenate(values)))
    if args.record:
        means = ({name: v for name, v in zip(FIGURES, own.round(1).tolist(), strict=True) if not math.isnan(v)} for own in values[:, :, -1].mean(1))
        args.record.write_text(json.dumps([dataclasses.asdict(case) | own for case, own in zip(cases, means, strict=True)], indent=1) + "\n")


if __name__ == "__main__":
    main()
