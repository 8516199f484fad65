"""Counts how often the intervals of a run's score hold its classifier's accuracy on a separate test set.

    python tools/score_coverage.py DATA [--runs 40]

DATA has train/CLASS/* and test/CLASS/*. Each run gets other random training images of the first three classes, reduced to
16 pixels, and holds out some of them for its score. The test images are never given to it. It needs what judge.py needs.
"""

import argparse
import json
import pathlib
import sys
import tempfile

import judge
import numpy as np
import suite
import torch
from PIL import Image
from safetensors.torch import load_file

sys.path.append(str(suite.ROOT / "examples/python"))
import load_classifier

SIDE, CLASSES, UNITS, IMAGES = 16, 3, 900, 96


def run(program: str, files: list[pathlib.Path], epsilon: float, folder: pathlib.Path) -> pathlib.Path:
    """Runs init's settings on reduced copies of the files, and returns the share."""
    for i, file in enumerate(files):
        target = folder / "data/train" / file.parent.name / f"{i}.png"
        target.parent.mkdir(parents=True, exist_ok=True)
        Image.open(file).convert("RGB").resize((SIDE, SIDE), Image.Resampling.BICUBIC).save(target)
    suite.run(program, suite.Row("", "", IMAGES, epsilon, ("--encoder", "none")), folder / "data", folder)
    return folder / "run/share"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=pathlib.Path)
    parser.add_argument("--runs", type=int, default=40)
    parser.add_argument("--dploda", default="dploda", help="the program")
    args = parser.parse_args()
    names = sorted(f.name for f in (args.data / "train").iterdir())[:CLASSES]
    files = [f for name in names for f in sorted((args.data / "train" / name).iterdir())]
    x, y, _ = judge.real(args.data / "test", names, sys.maxsize, SIDE)
    pixels, covered = ((x + 1) * 127.5).round(), np.zeros(2, int)
    for seed in range(args.runs):
        some = [files[i] for i in np.random.default_rng(seed).permutation(len(files))[:UNITS]]
        with tempfile.TemporaryDirectory() as folder:
            share = run(args.dploda, some, (8, 3)[seed % 2], pathlib.Path(folder))
            score = json.loads((share / "report.json").read_text())["score"]
            right = (load_classifier.logits(load_file(share / "classifier.safetensors"), pixels).argmax(1) == y).float()
        plain, balanced = float(right.mean()), float(torch.stack([right[y == c].mean() for c in y.unique()]).mean())
        intervals = score["interval"], score["by_class"]["interval"]
        covered += [low <= truth <= high for truth, (low, high) in zip((plain, balanced), intervals, strict=True)]
        print(f"accuracy {plain:.3f} in {np.round(intervals[0], 3)}; balanced {balanced:.3f} in {np.round(intervals[1], 3)}", flush=True)
    print(f"of {args.runs} intervals, {covered[0]} hold the accuracy and {covered[1]} the balanced accuracy")


if __name__ == "__main__":
    main()
