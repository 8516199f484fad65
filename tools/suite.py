"""Runs init's settings on public collections, as if they were private, and prints one table.

    python tools/suite.py --short --out suite DATA/signs DATA/malaria ...

Each collection has train/CLASS/* and test/CLASS/*. judge.py explains the figures, and says what it
needs; those of real images are in brackets. The same command resumes.
"""

import argparse
import json
import os
import pathlib
import subprocess
import sys
from typing import Any

# A fifth of the fine-tuning, and only the images that the judge reads.
SHORT = {"FINETUNE_STEPS": "40", "FINETUNE_BATCH": "256", "SAMPLE_IMAGES": "4000", "EVALUATE_EPOCHS": "1"}


def measure(data: pathlib.Path, folder: pathlib.Path, args: argparse.Namespace) -> dict[str, Any]:
    result, config = folder / "judge.json", folder / "run.yaml"
    if result.exists():
        return json.loads(result.read_text())
    folder.mkdir(parents=True, exist_ok=True)
    overrides = {"DPLODA_" + key: value for key, value in SHORT.items() if args.short}

    def dploda(*words: object, **env: str) -> None:
        subprocess.run([args.dploda, *map(str, words), "--state", "state"], cwd=folder, env=os.environ | env, stdout=sys.stderr, check=True)

    budget = "--epsilon", args.epsilon, "--delta", 1e-5
    if not config.exists():
        nominal = round(sum(1 for _ in data.glob("train/*/*")), -2)
        dploda("init", data, "--name", "suite", "--nominal-size", nominal, *budget, "--out", "init.yaml", "--force")
        text = (folder / "init.yaml").read_text()
        if args.guide:
            text = text.replace("  share: 0.8", "  share: 0.6") + "\nguide: {share: 0.5}\n"
        dploda("domain", "register", "suite", *budget)
        config.write_text(text)
    dploda("run", config.name, "--out", "run", "--page", "off", **overrides)
    judge = pathlib.Path(__file__).with_name("judge.py")
    result.write_bytes(subprocess.check_output([sys.executable, judge, folder / "run" / "share", data, "--sheet", folder / "sheet.png"]))
    return json.loads(result.read_text())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("collections", nargs="+", type=pathlib.Path)
    parser.add_argument("--out", type=pathlib.Path, required=True, help="gets a folder for each run, with a sheet of its pictures")
    parser.add_argument("--epsilon", type=float, default=10)
    parser.add_argument("--short", action="store_true", help="a few minutes for each collection")
    parser.add_argument("--guide", action="store_true", help="adds a guide, at the mixture's expense")
    parser.add_argument("--dploda", default="dploda", help="the program: a name on the PATH, or an absolute path")
    args = parser.parse_args()
    variant = f"{args.epsilon:g}" + "-short" * args.short + "-guide" * args.guide
    rows = {data.name: measure(data.resolve(), args.out / f"{data.name}-{variant}", args) for data in args.collections}
    print("| | cnn | probe | distance | reverse |\n|---|---|---|---|---|")
    for name, r in rows.items():
        cells = (f"{r['synthetic'][key]} ({r['real'][key]})" for key in ("cnn", "probe", "distance"))
        print("|", " | ".join([name, *cells, str(r["reverse"])]), "|")


if __name__ == "__main__":
    main()
