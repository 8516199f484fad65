"""Runs init's settings on public collections with masks or boxes as if they were private, and judges 512 synthetic pairs.

    python tools/pairs.py DATA --out pairs [ROW...]

DATA has a folder for each collection; docs/results/regions.md names them. Each row leaves a record in docs/results/pairs, of which
`go run -C tools ./results` makes the table. The same command resumes. segmenter.py and detector.py explain the figures.
"""

import json
import pathlib
import subprocess
import sys
from typing import Any, NamedTuple

import suite
import yaml

PAIRS = 512


class Row(NamedTuple):
    collection: str
    title: str
    units: int
    figure: str
    flags: tuple[str, ...] = ()


ROWS = {
    "polyps": Row("polyps", "polyps", 800, "dice"),
    "lgg": Row("lgg", "gliomas, by patient", 87, "pooled", flags=("--units", "train/units.csv", "--unit-column", "patient_id", "--score-on", "held-out")),
    "neu": Row("neu", "steel defects, with boxes", 1440, "ap"),
}


def judge(row: Row, data: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    script = pathlib.Path(__file__).with_name("detector.py" if row.figure == "ap" else "segmenter.py")
    figures: dict[str, Any] = json.loads(subprocess.check_output([sys.executable, script, folder / "run/share", data]))
    return figures


def measure(program: str, name: str, collections: pathlib.Path, folder: pathlib.Path) -> dict[str, Any]:
    row = ROWS[name]
    data, spent, budget = collections / row.collection, folder / "processor-seconds", ["--epsilon", "8", "--delta", "1e-5"]
    flags = ["--nominal-size", str(row.units), *budget, *row.flags]
    folder.mkdir(parents=True, exist_ok=True)
    if not (folder / "run.yaml").exists():
        suite.call(program, folder, "init", data, "--name", "pairs", *flags, *suite.ANY_SIZE, "--out", "init.yaml", "--force")
        suite.call(program, folder, "domain", "register", "pairs", *budget, "--unit", "group" if "--units" in flags else "image")
        (folder / "init.yaml").rename(folder / "run.yaml")
    if not spent.exists():
        spent.write_text(str(suite.call(program, folder, "run", "run.yaml", "--out", "run", "--page", "off", DPLODA_SAMPLE_IMAGES=str(PAIRS))))
    report = json.loads((folder / "run/share/report.json").read_text())
    return {
        "title": row.title, "units": row.units, "init": " ".join(flags), "figure": row.figure, **judge(row, data, folder),
        "encoder_steps": yaml.safe_load((folder / "run/config.yaml").read_text())["guide"].get("encoder_steps", 0),
        "processor_seconds": round(float(spent.read_text())), "epsilon_spent": report["epsilon_spent"], "score": (report.get("segmentation") or {}).get("dice"),
    }


if __name__ == "__main__":
    suite.main(__doc__, list(ROWS), measure, suite.ROOT / "docs/results/pairs")
