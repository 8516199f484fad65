"""Runs init's settings on public collections, as if they were private, and prints one table.

    python tools/suite.py --images 4000 --out suite DATA/signs DATA/malaria ...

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


def measure(data: pathlib.Path, folder: pathlib.Path, args: argparse.Namespace) -> dict[str, Any]:
    result, config = folder / "judge.json", folder / "run.yaml"
    if result.exists():
        return json.loads(result.read_text())
    folder.mkdir(parents=True, exist_ok=True)
    overrides = {"DPLODA_SAMPLE_IMAGES": str(args.images), "DPLODA_EVALUATE_EPOCHS": "1"} if args.images else {}

    def dploda(*words: object, **env: str) -> None:
        subprocess.run([args.dploda, *map(str, words), "--state", "state"], cwd=folder, env=os.environ | env, stdout=sys.stderr, check=True)

    if not config.exists():
        budget, files = ("--epsilon", args.epsilon, "--delta", 1e-5), list(data.glob("train/*/*"))
        nominal = len({f.name.split("_")[0] for f in files}) if args.grouped else round(len(files), -2)
        flags = ["--unit-pattern", "UNIT_*"] * args.grouped + ["--size", args.size] * (args.size != 32)
        flags += ["--hours", args.hours] * bool(args.hours) + ["--fill"] * args.fill
        dploda("init", data, "--name", "suite", "--nominal-size", nominal, *budget, *flags, "--out", "init.yaml", "--force")
        dploda("domain", "register", "suite", *budget, "--unit", "group" if args.grouped else "image")
        (folder / "init.yaml").rename(config)
    dploda("run", config.name, "--out", "run", "--page", "off", **overrides)
    judge = [sys.executable, str(pathlib.Path(__file__).with_name("judge.py")), "--side", str(args.size)]
    result.write_bytes(subprocess.check_output([*judge, folder / "run" / "share", data, "--sheet", folder / "sheet.png"]))
    return json.loads(result.read_text())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("collections", nargs="+", type=pathlib.Path)
    parser.add_argument("--out", type=pathlib.Path, required=True, help="gets a folder for each run, with a sheet of its pictures")
    parser.add_argument("--epsilon", type=float, default=10)
    parser.add_argument("--size", type=int, default=32)
    parser.add_argument("--hours", type=float, help="init's flag, which buys the encoder")
    parser.add_argument("--fill", action="store_true", help="init's flag")
    parser.add_argument("--images", type=int, help="draws only so many, and shortens the run's own classifier; the judge reads 4000")
    parser.add_argument("--grouped", action="store_true", help="a file's name begins with its unit, such as a patient, and _")
    parser.add_argument("--dploda", default="dploda", help="the program: a name on the PATH, or an absolute path")
    args = parser.parse_args()
    variant = f"{args.epsilon:g}-{args.size}-{args.images or 'all'}" + "-grouped" * args.grouped + "-filled" * args.fill
    variant += f"-{args.hours:g}h" if args.hours else ""
    rows = {data.name: measure(data.resolve(), args.out / f"{data.name}-{variant}", args) for data in args.collections}
    print("| | cnn | probe | distance | reverse |\n|---|---|---|---|---|")
    for name, r in rows.items():
        cells = (f"{r['synthetic'][key]} ({r['real'][key]})" for key in ("cnn", "probe", "distance"))
        print("|", " | ".join([name, *cells, str(r["reverse"])]), "|")


if __name__ == "__main__":
    main()
