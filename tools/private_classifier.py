#!/usr/bin/env python3
"""private_classifier.py BINARY DATA... --out DIR: what the direct classifier loses by having only its part of ε = 8.

Each DATA has train/CLASS and test/CLASS, of which 1,500 and 500 images are taken at 128 pixels. The script prints the
balanced accuracy of two direct runs: one with the ε and the steps of the default run's phase, and one as init writes it.
"""
import argparse
import json
import os
import random
import re
import statistics
import subprocess
from pathlib import Path

from PIL import Image

PHASE_STEPS = 60


def subset(data: Path, out: Path) -> None:
    for split, n in ("train", 1500), ("test", 500):
        files = sorted((data / split).glob("*/*"))
        for i, file in enumerate(random.Random(0).sample(files, n)):
            (folder := out / split / file.parent.name).mkdir(parents=True, exist_ok=True)
            Image.open(file).convert("RGB").resize((128, 128), Image.Resampling.BICUBIC).save(folder / f"{i:04}.png")


def dploda(work: Path, command: str, **overrides: str) -> str:
    env = os.environ | {"XDG_STATE_HOME": str(work / "state"), "DPLODA_PAGE": "off"} | overrides
    return subprocess.run([args.binary.resolve(), *command.split()], cwd=work, env=env, check=True, text=True, stdout=subprocess.PIPE).stdout


def accuracy(work: Path, name: str, epsilon: str, **overrides: str) -> float:
    dploda(work, f"init images --public --size 128 --method direct --epsilon {epsilon} --out {name}.yaml --force")
    dploda(work, f"run {name}.yaml --out {name}", **overrides)
    classes = json.loads((work / name / "share/report.json").read_text())["classifiers"][0]["test_real"]["classes"]
    return round(100 * statistics.mean(c["recall"] for c in classes if c["images"]), 1)


parser = argparse.ArgumentParser(usage=__doc__)
parser.add_argument("binary", type=Path)
parser.add_argument("data", type=Path, nargs="+")
parser.add_argument("--out", type=Path, required=True)
args = parser.parse_args()
for data in args.data:
    work = args.out.resolve() / data.name
    if not (work / "images").exists():
        subset(data, work / "images")
    dploda(work, "init images --public --size 128 --out default.yaml --force")
    own = re.findall(r"linear: ε ([\d.]+) by itself", dploda(work, "plan default.yaml --epsilon 8 --measure=false"))[0]
    print(json.dumps({"set": data.name, "epsilon of the phase": float(own), "with its part": accuracy(work, "part", own, DPLODA_FINETUNE_STEPS=str(PHASE_STEPS)),
                      "with the whole budget": accuracy(work, "whole", "8")}), flush=True)
