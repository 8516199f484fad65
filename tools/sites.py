"""Splits the brain MRI into sites, runs init's settings at ε = 3 with the usual commands, and judges the images.

    python tools/sites.py DATA --out sites [ROW...]

DATA has the folder brain, which docs/results/README.md describes. Each row leaves a record in docs/results/sites.
The same command resumes after the last whole row. judge.py explains the figures.
"""

import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from typing import Any, NamedTuple

import judge
import numpy as np
import suite

BUDGET = ("--epsilon", "3", "--delta", "1e-5")
IMAGES, SIDE = 256, 128  # that are judged
OWN_IMAGES = "32"  # that a run draws for its own share


class Row(NamedTuple):
    title: str
    sites: int
    joint: bool = False


ROWS = {
    "brain": Row("5 sites in a joint run", 5, joint=True),
    "brain-separate": Row("the same sites in separate runs, with their images put together", 5),
    "brain-pooled": Row("all images at one site", 1),
}


def split(row: Row, train: pathlib.Path, folder: pathlib.Path) -> dict[pathlib.Path, int]:
    """Gives each site a folder with its own images, and returns their nominal sizes."""
    files = sorted(train.glob("*/*"))
    random.Random(0).shuffle(files)
    own = defaultdict(list)
    for i, file in enumerate(files):
        own[folder / f"site-{i % row.sites + 1}"].append(file)
    for site, images in own.items():
        for file in images:
            (site / "pictures" / file.parent.name).mkdir(parents=True, exist_ok=True)
            shutil.copy(file, site / "pictures" / file.parent.name)
    return {site: round(len(images), -1) for site, images in sorted(own.items())}


def start(program: str, site: pathlib.Path, *words: object) -> "subprocess.Popen[str]":
    env = os.environ | {"XDG_STATE_HOME": str(site), "DPLODA_PAGE": "off"}
    return subprocess.Popen([program, *map(str, words)], cwd=site, env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def finish(process: "subprocess.Popen[str]") -> str:
    out, errors = process.communicate()
    if process.returncode:
        raise SystemExit(errors)
    return out


def await_word(process: "subprocess.Popen[str]", pattern: str) -> str:
    for line in process.stderr or ():
        if found := re.search(pattern, line):
            return found[0]
        print(line, end="", file=sys.stderr)
    raise SystemExit("it ended too early")


def run_jointly(program: str, sizes: dict[pathlib.Path, int]) -> None:
    """The sites draw few images of their own: one of them draws those that are judged."""
    host, *guests = sizes

    def propose(verb: str, site: pathlib.Path, *flags: object) -> "subprocess.Popen[str]":
        return start(program, site, "sites", verb, "pictures", "--site", site.name, "--nominal-size", sizes[site], "--json", *suite.ANY_SIZE, *flags)

    relay = start(program, host, "relay", "--listen", "127.0.0.1:0")
    try:
        hosting = propose("host", host, "--sites", len(sizes), "--relay", await_word(relay, r"ws://\S+"), "--set", f"sample.images={OWN_IMAGES}", *BUDGET)
        invitation = await_word(hosting, r"dploda-sites-[\w.-]+")
        codes = {json.loads(finish(p))["agreement_code"] for p in [*(propose("join", site, "--invitation", invitation) for site in guests), hosting]}
        for site in sizes:
            finish(start(program, site, "sites", "approve", "run.yaml", *codes))
        for running in [start(program, site, "run", "run.yaml", "--out", "run") for site in sizes]:
            finish(running)
    finally:
        relay.terminate()
        relay.communicate()
    if len({(site / "run/share/adapter.safetensors").read_bytes() for site in sizes}) != 1:  # which names the other files by their hashes
        raise SystemExit("the sites have different models")


def run_alone(program: str, site: pathlib.Path, size: int) -> None:
    suite.call(program, site, "init", "pictures", "--name", "alone", "--nominal-size", size, *BUDGET, *suite.ANY_SIZE)
    suite.call(program, site, "domain", "register", "alone", *BUDGET)
    suite.call(program, site, "run", "run.yaml", "--out", "run", "--page", "off", DPLODA_SAMPLE_IMAGES=OWN_IMAGES)


def sample(program: str, site: pathlib.Path, n: int) -> pathlib.Path:
    suite.call(program, site, "sample", "--run", "run", "--n", n, "--format", "npz", "--out", "drawn")
    return site / "drawn"


def put_together(parts: list[pathlib.Path], to: pathlib.Path) -> None:
    arrays = [np.load(part / "samples.npz") for part in parts]
    names, labels = np.unique(np.concatenate([z["class_names"][z["arr_1"]] for z in arrays]), return_inverse=True)
    to.mkdir()
    np.savez(to / "samples.npz", np.concatenate([z["arr_0"] for z in arrays]), labels, class_names=names)


def draw(program: str, row: Row, data: pathlib.Path, folder: pathlib.Path) -> pathlib.Path:
    drawn = folder / "drawn"
    if drawn.exists():
        return drawn
    shutil.rmtree(folder, ignore_errors=True)
    sizes = split(row, data / "train", folder)
    if row.joint:
        run_jointly(program, sizes)
        return sample(program, next(iter(sizes)), IMAGES).rename(drawn)
    for site, size in sizes.items():
        run_alone(program, site, size)
    put_together([sample(program, site, round(IMAGES / row.sites)) for site in sizes], drawn)
    return drawn


def measure(program: str, name: str, collections: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    data = collections / "brain"
    images, classes = judge.synthetic(draw(program, ROWS[name], data, folder), SIDE)
    verdict = judge.Judge(data, classes, IMAGES, SIDE)
    judge.sheet([verdict.train, images], SIDE).save(folder / "sheet.png")
    return {"title": ROWS[name].title, "judged": len(images[1]), "synthetic": verdict.figures(*images)[0], "real": verdict.real}


if __name__ == "__main__":
    suite.main(__doc__, list(ROWS), measure, suite.ROOT / "docs/results/sites")
