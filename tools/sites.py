"""Splits public collections into sites, runs them jointly at ε = 3 with the usual commands, and judges the images of one site.

    python tools/sites.py DATA --out sites [ROW...]

DATA has a folder for each collection; docs/results/README.md and docs/results/regions.md name them. Each row leaves a record in
docs/results/sites. The same command resumes after the last whole run. judge.py and segmenter.py explain the figures.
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


class Row(NamedTuple):
    collection: str
    title: str
    sites: int  # at random; 0: by slide; 1: a pooled run
    flags: tuple[str, ...] = suite.THUMBNAILS
    runs: int = 3
    images: int = 1280
    separate: bool = False  # each site runs alone, and their images are put together


ROWS = {
    "histology": Row("histology", "histology, its 8 slides as sites", 0),
    "histology-separate": Row("histology", "the same sites in separate runs", 0, runs=1, separate=True),
    "brain": Row("brain", "brain MRI, 5 random sites", 5, runs=6),
    "brain-separate": Row("brain", "the same sites in separate runs", 5, runs=1, separate=True),
    "brain-all-trusted": Row("brain", "the same with all 5 trusted", 5, (*suite.THUMBNAILS, "--trusted", "5")),
    "brain-pooled": Row("brain", "the same images in a run of one site", 1),
    "polyps": Row("polyps", "polyps, 4 random sites", 4, (), images=512),
}


def split(row: Row, train: pathlib.Path, folder: pathlib.Path) -> dict[pathlib.Path, int]:
    """Gives each site a folder with its own images, and returns their nominal sizes."""
    masks = train / "masks"
    files = sorted(f for f in train.glob("*/*") if f.parent != masks)
    random.Random(0).shuffle(files)
    own = defaultdict(list)
    for i, file in enumerate(files):
        own[folder / (f"site-{i % row.sites + 1}" if row.sites else re.findall(r"HE-\d\d", file.name)[0])].append(file)
    for site, images in own.items():
        for file in images + [masks / f.name for f in images if masks.exists()]:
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


def class_flags(site: pathlib.Path) -> list[str]:
    """Declares even the classes of one image."""
    return [] if (site / "pictures/masks").exists() else [f"--class={c.name}" for c in sorted(site.glob("pictures/*"))]


def run_jointly(program: str, row: Row, sizes: dict[pathlib.Path, int]) -> None:
    """The sites draw few images of their own: one of them draws those that are judged."""
    host, *guests = sizes

    def propose(verb: str, site: pathlib.Path, *flags: object) -> "subprocess.Popen[str]":
        classes = class_flags(site)
        apart = ["--map={0}={0}".format(flag.partition("=")[2]) for flag in classes]  # two slides may share no class
        return start(program, site, "sites", verb, "pictures", "--site", site.name, "--nominal-size", sizes[site], "--json",
                     *classes, *apart, *suite.ANY_SIZE, *flags)

    relay = start(program, host, "relay", "--listen", "127.0.0.1:0")
    try:
        hosting = propose("host", host, "--sites", len(sizes), "--relay", await_word(relay, r"ws://\S+"), "--set", "sample.images=80", *BUDGET, *row.flags)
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


def run_alone(program: str, site: pathlib.Path, size: int, *data: object) -> None:
    suite.call(program, site, "init", *data, "--name", "alone", "--nominal-size", size, *BUDGET, *suite.THUMBNAILS, *suite.ANY_SIZE)
    suite.call(program, site, "domain", "register", "alone", *BUDGET)
    suite.call(program, site, "run", "run.yaml", "--out", "run", "--page", "off", DPLODA_SAMPLE_IMAGES="80")


def sample(program: str, site: pathlib.Path, n: int) -> pathlib.Path:
    suite.call(program, site, "sample", "--run", "run", "--n", n, "--format", "npz,folder", "--out", "drawn")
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
    first = next(iter(sizes))
    if row.separate:
        for site, size in sizes.items():
            run_alone(program, site, size, "pictures", *class_flags(site))
        put_together([sample(program, site, round(row.images * size / sum(sizes.values()))) for site, size in sizes.items()], drawn)
        return drawn
    if row.sites == 1:
        run_alone(program, first, sizes[first], data)  # its score reads the test images, so that it trains on all others
    else:
        run_jointly(program, row, sizes)
    return sample(program, first, row.images).rename(drawn)


def measure(program: str, name: str, collections: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    row = ROWS[name]
    data = collections / row.collection
    drawn = [draw(program, row, data, folder / f"run-{i + 1}") for i in range(row.runs)]
    record = {"title": row.title, "host": " ".join([*BUDGET, *row.flags]), "judged": row.images}
    if row.collection == "polyps":
        segmenter = [sys.executable, str(pathlib.Path(__file__).with_name("segmenter.py"))]
        figures = [json.loads(subprocess.check_output([*segmenter, pairs, data, *["--no-real"] * (i > 0)])) for i, pairs in enumerate(drawn)]
        return record | {"runs": [f["synthetic"] for f in figures], "real": figures[0]["real"]}
    sets = [judge.synthetic(images, 32) for images in drawn]
    verdict = judge.Judge(data, sets[0][1], row.images, 32)
    judge.sheet([verdict.train, sets[0][0]], 64).save(folder / "sheet.png")
    return record | {"runs": [verdict.figures(*images)[0] for images, _ in sets], "real": verdict.real}


if __name__ == "__main__":
    suite.main(__doc__, list(ROWS), measure, suite.ROOT / "docs/results/sites")
